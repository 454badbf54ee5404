using System.Globalization;
using System.Runtime.CompilerServices;

namespace Kv.Actors.Events;

/// <summary>Ends a query that has delivered an event, or resumes after one, which a restore from a backup has removed.</summary>
/// <remarks>A restore resets the change feed, as a compaction does. The last delivered event tells them apart: if it survived, so did all before it.</remarks>
internal static class RestoreCheck
{
    /// <summary>Runs a live query, which waits for the store without a limit.</summary>
    /// <param name="start">The offset after which it begins; null if its caller checks that.</param>
    /// <exception cref="InvalidDataException">The last delivered event is lost.</exception>
    public static async IAsyncEnumerable<StoredEvent> FollowAsync(
        IEventStore store, EventKeys keys, QueryStart? start, Func<RetryingEventStore, IAsyncEnumerable<StoredEvent>> query,
        [EnumeratorCancellation] CancellationToken cancel)
    {
        StoredEvent? last = null;
        var checking = new RetryingEventStore(store, TimeSpan.MaxValue);
        var patient = new RetryingEventStore(store, TimeSpan.MaxValue)
        {
            BeforeReset = token => last is { } one ? CheckAsync(checking, keys, one, token) : CheckAsync(checking, start, token),
        };
        await CheckAsync(checking, start, cancel).ConfigureAwait(false);
        await foreach (var one in query(patient).WithCancellation(cancel).ConfigureAwait(false))
        {
            last = one.Damage is null ? one : last;
            yield return one;
        }
    }

    /// <summary>Runs a query of the stored events.</summary>
    /// <exception cref="InvalidDataException">The event before its start is lost.</exception>
    public static async IAsyncEnumerable<StoredEvent> ReadAsync(
        RetryingEventStore store, QueryStart? start, IAsyncEnumerable<StoredEvent> query, [EnumeratorCancellation] CancellationToken cancel)
    {
        await CheckAsync(store, start, cancel).ConfigureAwait(false);
        await foreach (var one in query.WithCancellation(cancel).ConfigureAwait(false))
        {
            yield return one;
        }
    }

    private static async Task CheckAsync(RetryingEventStore store, QueryStart? start, CancellationToken cancel)
    {
        if (start is { After: > 0 } && await store.IsSkippedAsync(start.Key, EventPosition.RevisionOf(start.After), cancel).ConfigureAwait(false))
        {
            throw new InvalidDataException(string.Create(
                CultureInfo.InvariantCulture,
                $"The query starts after the offset {start.After}, whose event a restore has removed. Rebuild the projection from offset 0."));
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

/// <summary>The point at which a query resumes.</summary>
/// <param name="Key">A key in the range that the query reads.</param>
/// <param name="After">The offset of the last event that the application has handled; 0 for none.</param>
internal sealed record QueryStart(byte[] Key, long After);
