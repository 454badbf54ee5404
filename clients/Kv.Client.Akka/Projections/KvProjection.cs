using System.Runtime.CompilerServices;
using Akka.Actor;
using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>Reads and resets a projection, on any node that has registered it. Thread-safe.</summary>
/// <remarks>Calls are retried for 30 s while the store does not answer. They throw <see cref="IOException"/> after that, or if it refuses them.</remarks>
/// <example><code>
/// var sales = KvProjection.Get(system, "sales");
/// await sales.ResetAsync();
/// await sales.WaitUntilCurrentAsync(TimeSpan.FromMinutes(1));
/// Console.WriteLine(await sales.GetAsync("tea"));
/// await foreach (var (item, count) in sales.ListAsync())
/// {
///     Console.WriteLine($"{item}: {count}");
/// }
/// </code></example>
public sealed class KvProjection
{
    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(25);

    private readonly ProjectionDefinition _projection;

    internal KvProjection(ProjectionDefinition projection, ProjectionCandidate candidate)
    {
        _projection = projection;
        Candidate = candidate;
    }

    internal ProjectionCandidate Candidate { get; }

    /// <summary>Returns a projection that was registered with <c>WithKvProjection</c>.</summary>
    /// <exception cref="ArgumentException">There is none with this name.</exception>
    public static KvProjection Get(ActorSystem system, string name)
    {
        ArgumentNullException.ThrowIfNull(system);
        var registry = system.Settings.Setup.Get<ProjectionRegistry>().GetOrElse(new ProjectionRegistry());
        return registry.Get((ExtendedActorSystem)system, name);
    }

    /// <summary>Removes a projection that no process registers any more: its keys, its read model, and the deleted events that only it has held.</summary>
    /// <remarks>It may be repeated, also after an interruption.</remarks>
    /// <example><code>await KvProjection.RemoveAsync(system, "old-sales");</code></example>
    /// <param name="system">An actor system with the projection's journal.</param>
    /// <param name="name">The projection's name.</param>
    /// <param name="readJournal">Its <see cref="KvProjectionOptions.ReadJournal"/>.</param>
    /// <param name="cancellationToken">Interrupts the removal.</param>
    /// <returns>False if a process still runs it. Nothing is changed then.</returns>
    public static Task<bool> RemoveAsync(
        ActorSystem system, string name, string readJournal = KvReadJournal.Identifier, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(system);
        var (store, journal) = ProjectionRegistry.Open((ExtendedActorSystem)system, new KvProjectionOptions { Name = name, ReadJournal = readJournal });
        return CallAsync(new ProjectionCleanup(store, journal.Keys, name).RemoveAsync(cancellationToken));
    }

    /// <summary>Reads a key of the read model; null if it does not exist.</summary>
    public async Task<KvBytes?> GetAsync(KvBytes key, CancellationToken cancellationToken = default)
    {
        var (found, _) = await CallAsync(_projection.Patient.GetAsync([[.. _projection.Keys.Model, .. key.Span]], cancellationToken)).ConfigureAwait(false);
        return found[0] is { } entry ? new KvBytes(entry.Value) : default(KvBytes?);
    }

    /// <summary>Reads the keys of the read model that have a prefix, in order. They are read in pages, so later keys may reflect later events.</summary>
    public async IAsyncEnumerable<KeyValuePair<KvBytes, KvBytes>> ListAsync(
        KvBytes prefix = default, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var model = _projection.Keys.Model;
        byte[] from = [.. model, .. prefix.Span];
        var query = new EventStoreQuery(from, KvRange.Prefix(from).End.Span.ToArray());
        var pages = _projection.Patient.PagesAsync(query, cancellationToken).GetAsyncEnumerator(cancellationToken);
        await using (pages.ConfigureAwait(false))
        {
            while (await CallAsync(pages.MoveNextAsync().AsTask()).ConfigureAwait(false))
            {
                foreach (var entry in pages.Current.Page)
                {
                    yield return new(entry.Key[model.Length..], entry.Value);
                }
            }
        }
    }

    /// <summary>Deletes the offset and the read model in the store. The projection then handles all events again.</summary>
    /// <exception cref="InvalidOperationException">The read model is of another version, and this process could not rebuild it.</exception>
    public async Task ResetAsync(CancellationToken cancellationToken = default)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var state = await CallAsync(ProjectionState.ReadAsync(_projection, _projection.Patient, cancellationToken)).ConfigureAwait(false);
        if (state.IsSuperseded)
        {
            throw new InvalidOperationException($"The projection {_projection.Options.Name} has a higher version than this process, which cannot reset it.");
        }

        if (state.RefusedRebuild is { } refusal)
        {
            throw new InvalidOperationException($"The projection {_projection.Options.Name} is not reset. {refusal}");
        }

        var keys = _projection.Keys;
        var reset = new EventStoreWrite();
        reset.Deletes.Add((keys.Offset, null));
        reset.Deletes.Add((keys.Model, EventKeys.After(keys.Model)));
        await CallAsync(_projection.Patient.CommitPatientlyAsync(reset, cancellationToken)).ConfigureAwait(false);
    }

    /// <summary>Waits until the projection has committed every event that was stored before this call.</summary>
    /// <exception cref="TimeoutException">It has not. The message has its failure, if there is one.</exception>
    /// <exception cref="InvalidDataException">Its stored offset cannot be used.</exception>
    public async Task WaitUntilCurrentAsync(TimeSpan timeout, CancellationToken cancellationToken = default)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        deadline.CancelAfter(timeout);
        try
        {
            await CallAsync(WaitAsync(deadline.Token)).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw new TimeoutException($"After {timeout.TotalSeconds} s, the projection {_projection.Options.Name} {Candidate.Problem ?? "is still behind"}");
        }
    }

    private static async Task<T> CallAsync<T>(Task<T> call)
    {
        try
        {
            return await call.ConfigureAwait(false);
        }
        catch (EventStoreException failure)
        {
            throw new IOException(failure.Message, failure.InnerException);
        }
    }

    /// <summary>Waits for the highest version, which may have another tag than this process's.</summary>
    private async Task<long> WaitAsync(CancellationToken cancel)
    {
        var tag = _projection.Options.Tag;
        var last = await _projection.LastOffsetAsync(tag, cancel).ConfigureAwait(false);
        while (true)
        {
            var state = await ProjectionState.ReadAsync(_projection, _projection.Patient, cancel).ConfigureAwait(false);
            if (state.NewestTag != tag)
            {
                tag = state.NewestTag;
                last = await _projection.LastOffsetAsync(tag, cancel).ConfigureAwait(false);
            }

            var reached = state.IsSuperseded ? state.Position : _projection.Keys.DecodeOffset(state.Offset);
            if (reached >= last)
            {
                return last;
            }

            await Task.Delay(_pollInterval, cancel).ConfigureAwait(false);
        }
    }
}
