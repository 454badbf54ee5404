using System.Globalization;
using System.Runtime.CompilerServices;

namespace Kv.Actors.Events;

/// <summary>Ends a live query that has delivered an event which a restore from a backup has removed.</summary>
/// <remarks>A restore resets the change feed, as a compaction does. The last delivered event tells them apart: if it survived, so did all before it.</remarks>
internal static class RestoreCheck
{
    /// <summary>Runs a live query, which waits for the store without a limit.</summary>
    /// <exception cref="InvalidDataException">The last delivered event is lost.</exception>
    public static async IAsyncEnumerable<StoredEvent> FollowAsync(
        IEventStore store, EventKeys keys, Func<RetryingEventStore, IAsyncEnumerable<StoredEvent>> query, [EnumeratorCancellation] CancellationToken cancel)
    {
        StoredEvent? last = null;
        var patient = new RetryingEventStore(store, TimeSpan.MaxValue)
        {
            BeforeReset = token => last is { } one ? CheckAsync(new RetryingEventStore(store, TimeSpan.MaxValue), keys, one, token) : Task.CompletedTask,
        };
        await foreach (var one in query(patient).WithCancellation(cancel).ConfigureAwait(false))
        {
            last = one.Damage is null ? one : last;
            yield return one;
        }
    }

    private static async Task CheckAsync(RetryingEventStore store, EventKeys keys, StoredEvent last, CancellationToken cancel)
    {
        var (found, _) = await store.GetAsync([EventKeys.Numbered(keys.EventsOf(last.Id), last.SequenceNr)], cancel).ConfigureAwait(false);
        var isKept = found[0] is { } stored
            ? stored.Value.Span.SequenceEqual(last.Record.Encode().Span)
            : (await new EventFence(store, keys).ReadAsync(new EventOwner(last.Id, keys, ""), cancel).ConfigureAwait(false)).Highest >= last.SequenceNr;
        if (!isKept)
        {
            throw new InvalidDataException(string.Create(
                CultureInfo.InvariantCulture,
                $"The query has delivered event {last.SequenceNr} of {last.Id}, which the store no longer has. "
                    + $"The store was restored from a backup, or its keys were deleted. Rebuild the projection from offset 0."));
        }
    }
}
