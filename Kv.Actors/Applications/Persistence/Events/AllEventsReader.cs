using System.Runtime.CompilerServices;

namespace Kv.Actors.Events;

/// <summary>Reads the events of all persistence ids in the order in which they were stored, through the index of <see cref="OrderIndexer"/>.</summary>
/// <remarks>The events of one transaction are ordered by persistence id and sequence number. Thread-safe.</remarks>
internal sealed class AllEventsReader(RetryingEventStore store, EventKeys keys, OrderSizes sizes)
{
    private const int EventsAtOnce = 64;
    private const int FirstChunks = 8;

    /// <summary>Reads the events after an offset. Deleted events are skipped.</summary>
    /// <param name="after">The offset of the last event that is known; 0 for all.</param>
    /// <param name="isLive">Whether future events are also read.</param>
    public IAsyncEnumerable<StoredEvent> ReadAsync(long after, bool isLive, CancellationToken cancel) => ReadAsync(after, 0, isLive, cancel);

    /// <summary>Reads the last events, oldest first.</summary>
    /// <param name="count">The number of events, of those stored so far.</param>
    /// <param name="isLive">Whether future events are also read.</param>
    public IAsyncEnumerable<StoredEvent> ReadLastAsync(int count, bool isLive, CancellationToken cancel) => ReadAsync(0, count, isLive, cancel);

    private async IAsyncEnumerable<StoredEvent> ReadAsync(long after, int last, bool isLive, [EnumeratorCancellation] CancellationToken cancel)
    {
        var indexer = new OrderIndexer(store, keys, sizes);
        var fetcher = new EventFetcher(store, keys);
        var end = isLive && last == 0 ? 0 : await indexer.CatchUpAsync(cancel).ConfigureAwait(false);
        after = last == 0 ? after : await BeforeLastAsync(indexer, last, end, cancel).ConfigureAwait(false);
        await foreach (var indexed in (isLive ? indexer.FollowAsync(cancel) : new[] { end }.ToAsyncEnumerable()).ConfigureAwait(false))
        {
            if (after >= EventPosition.EndOf(indexed))
            {
                continue;
            }

            var entries = ChunksAsync(EventPosition.RevisionOf(after), indexed, isDescending: false, cancel)
                .SelectMany(chunk => IndexedEvent.Of(chunk, static entry => entry.Position, keys.EventOf));
            await foreach (var some in entries.Where(entry => entry.Position > after).Chunk(EventFetcher.MaxAtOnce).ConfigureAwait(false))
            {
                await foreach (var (one, created) in fetcher.FetchAsync(some, cancel).ConfigureAwait(false))
                {
                    if (created == EventPosition.RevisionOf(one.Offset) && one.Offset > after)
                    {
                        after = one.Offset;
                        yield return one;
                    }
                }
            }

            after = EventPosition.EndOf(indexed);
        }
    }

    /// <summary>Returns the offset just before the last events up to a revision; 0 if there are fewer.</summary>
    private async Task<long> BeforeLastAsync(OrderIndexer indexer, int count, long revision, CancellationToken cancel)
    {
        var entries = ChunksAsync(0, revision, isDescending: true, cancel).SelectMany(static chunk => Enumerable.Reverse(chunk));
        await foreach (var some in entries.Chunk(EventsAtOnce).ConfigureAwait(false))
        {
            var existing = await indexer.ExistingAsync(some, cancel).ConfigureAwait(false);
            if (existing.Count >= count)
            {
                return existing[count - 1] - 1;
            }

            count -= existing.Count;
        }

        return 0;
    }

    /// <summary>Reads the chunks whose last revisions are within bounds.</summary>
    private IAsyncEnumerable<List<OrderEntry>> ChunksAsync(long from, long to, bool isDescending, CancellationToken cancel) => store.PagesAsync(
        new EventStoreQuery(EventKeys.Numbered(keys.OrderRoot, Math.Max(0, from)), EventKeys.Numbered(keys.OrderRoot, to + 1))
        {
            Limit = FirstChunks,
            Descending = isDescending,
        },
        cancel).SelectMany(static page => page.Page).Select(OrderChunk.Decode);
}
