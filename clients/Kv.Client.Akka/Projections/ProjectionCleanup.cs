using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>Frees the space that a projection no longer needs.</summary>
internal sealed class ProjectionCleanup(IProjectionStore store, EventKeys keys, string name)
{
    private const int DeletionsAtOnce = 16;

    /// <summary>Longer than a deployed projection is without an owner.</summary>
    private static readonly TimeSpan _handoverTime = TimeSpan.FromSeconds(4);

    private readonly RetryingEventStore _patient = new(store.Events, RetryingEventStore.DefaultPatience);

    /// <summary>Continues the deletions that have waited for the revisions before one.</summary>
    public async Task ReleaseAsync(long nextRevision, CancellationToken cancel)
    {
        var prefix = keys.HeldBy(name);
        var query = EventKeys.Numbers(prefix) with { End = EventKeys.Numbered(prefix, nextRevision) };
        var waiting = _patient.PagesAsync(query, cancel).SelectMany(static page => page.Page);
        var options = new ParallelOptions { MaxDegreeOfParallelism = DeletionsAtOnce, CancellationToken = cancel };
        await Parallel.ForEachAsync(waiting, options, (held, token) => new ValueTask(EventDeletion.ContinueAsync(_patient, keys, held, token)))
            .ConfigureAwait(false);
    }

    /// <summary>Removes the projection, unless it has an owner.</summary>
    public async Task<bool> RemoveAsync(CancellationToken cancel)
    {
        var (found, _) = await _patient.GetAsync([keys.OwnerOf(name), keys.RegistrationOf(name)], cancel).ConfigureAwait(false);
        if (found[0] is not null)
        {
            return false;
        }

        await Task.Delay(found[1] is null ? TimeSpan.Zero : _handoverTime, cancel).ConfigureAwait(false);
        var removal = new EventStoreWrite { Conditions = { (keys.OwnerOf(name), 0) } };
        foreach (var prefix in (byte[][])[keys.ProjectionOf(name), keys.ReadModelOf(name), keys.SkippedBy(name)])
        {
            removal.Deletes.Add((prefix, EventKeys.After(prefix)));
        }

        var (_, isRemoved) = await _patient.CommitPatientlyAsync(removal, cancel).ConfigureAwait(false);
        if (isRemoved)
        {
            await ReleaseAsync(EventKeys.MaxNumber, cancel).ConfigureAwait(false);
        }

        return isRemoved;
    }
}
