using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;

namespace Kv.Actors.Events;

/// <summary>Sizes that bound the memory and the transactions of <see cref="OrderIndexer"/>.</summary>
/// <param name="ChunkEntries">Number of entries at which a chunk ends with the current revision.</param>
/// <param name="SortBytes">Memory for sorting the keys of a scan; more go to a temporary file.</param>
internal sealed record OrderSizes(int ChunkEntries = 1000, int SortBytes = 8 << 20);

/// <summary>Extends the index of all events, for one query. Any number of queries may do so at the same time.</summary>
/// <remarks>
/// Events are keyed by persistence id, so their order needs an index. Queries build it, not writers: it then covers the events of every release, and costs
/// nothing in an application that never asks for all events. An event is delivered only after it is in the index, which fixes its offset for good.
/// <code>
///  akka/events/%order                     the head: "40 0 3" says that the index is complete up to revision 40
///  akka/event-order/0000000000000012      the events created in revisions up to 12 (<see cref="OrderChunk"/>)
///  akka/event-order/0000000000000040      those of revisions 13 to 40
/// </code>
/// Every change of the index is conditional on the head, and puts it. New events come from the change feed. The head lies among the events so that the feed
/// reports it too, which tells a query that it has caught up. The keys of all events are scanned only if the feed cannot supply the revisions after the head's:
/// at first use, and after a compaction of them.
/// </remarks>
internal sealed class OrderIndexer(RetryingEventStore store, EventKeys keys, OrderSizes sizes)
{
    private const int ChunkBytes = 32 * 1024;
    private const int SweepBytes = 256 * 1024;

    /// <summary>Sweeps are this much rarer while no event is known to be deleted. They continue, because release 0.3.0 does not record deletions.</summary>
    private const int SparseSweeps = 16;

    private readonly List<OrderEntry> _pending = [];           // of whole revisions, in order
    private int _pendingBytes;
    private Head _head;
    private bool _hasDeletions = true;

    /// <summary>Indexes every event that was acknowledged before the call.</summary>
    /// <returns>The revision up to which the index is complete.</returns>
    public async Task<long> CatchUpAsync(CancellationToken cancel)
    {
        var start = await ReadHeadAsync(cancel).ConfigureAwait(false);
        if (_head.Indexed + 1 == start && _head.Revision == start)
        {
            return _head.Indexed;                              // only the head has changed since
        }

        while (_head.Indexed > 0 && _head.Revision < start)
        {
            await CommitAsync(new EventStoreWrite(), _head, cancel).ConfigureAwait(false);       // so that the feed has a change at or after the start
        }

        return await FollowAsync(start, cancel).FirstAsync(indexed => indexed >= start, cancel).ConfigureAwait(false);
    }

    /// <summary>Indexes existing and future events, until it is cancelled.</summary>
    /// <returns>The revision up to which the index is complete: at the start, and after each change.</returns>
    public async IAsyncEnumerable<long> FollowAsync([EnumeratorCancellation] CancellationToken cancel)
    {
        _ = await ReadHeadAsync(cancel).ConfigureAwait(false);
        await foreach (var indexed in FollowAsync(0, cancel).ConfigureAwait(false))
        {
            yield return indexed;
        }
    }

    /// <param name="wanted">A revision that the index must reach even without new events.</param>
    private async IAsyncEnumerable<long> FollowAsync(long wanted, [EnumeratorCancellation] CancellationToken cancel)
    {
        for (var unavailable = 0L; ;)                          // the feed cannot continue after this revision
        {
            if (_head.Indexed == 0 || _head.Indexed == unavailable)
            {
                await ScanAsync(cancel).ConfigureAwait(false);
            }

            yield return _head.Indexed;
            unavailable = _head.Indexed;
            await foreach (var changes in store.ChangesAsync(keys.EventRoot, _head.Indexed + 1, cancel).ConfigureAwait(false))
            {
                if (changes.IsReset)
                {
                    break;
                }

                foreach (var entry in changes.Puts.Where(static put => put.IsNew).Select(EntryOf).OfType<OrderEntry>().Order())
                {
                    if (IsChunkEnd(entry))
                    {
                        await AppendAsync(_pending[^1].Revision, isSwept: true, cancel).ConfigureAwait(false);
                        yield return _head.Indexed;
                    }

                    Add(entry);
                }

                // The events that were stored during the last append go into one chunk.
                if (changes.Revision >= _head.Revision && (_pending.Count > 0 || (_head.Indexed < wanted && changes.Revision >= wanted)))
                {
                    await AppendAsync(changes.Revision, isSwept: true, cancel).ConfigureAwait(false);
                    yield return _head.Indexed;
                }
            }

            cancel.ThrowIfCancellationRequested();
            _pending.Clear();
            _pendingBytes = 0;
            _ = await ReadHeadAsync(cancel).ConfigureAwait(false);         // another query may have moved it past the compaction
        }
    }

    /// <summary>Indexes the events after the head's revision by reading the keys of all events once.</summary>
    private async Task ScanAsync(CancellationToken cancel)
    {
        var revision = await ReadHeadAsync(cancel).ConfigureAwait(false);
        var after = _head.Indexed;
        using var sorter = new OrderSorter(sizes.SortBytes);
        foreach (var (from, end) in keys.EventRanges)
        {
            await foreach (var (page, _) in store.PagesAsync(
                new EventStoreQuery(from, end) { KeysOnly = true, AtLeast = revision }, cancel).ConfigureAwait(false))
            {
                foreach (var entry in page.Where(key => key.CreateRevision > after && key.CreateRevision <= revision).Select(EntryOf).OfType<OrderEntry>())
                {
                    sorter.Add(entry);
                }
            }
        }

        foreach (var entry in sorter.Sorted())
        {
            if (IsChunkEnd(entry))
            {
                await AppendAsync(_pending[^1].Revision, isSwept: after > 0, cancel).ConfigureAwait(false);
            }

            Add(entry);
        }

        await AppendAsync(revision, isSwept: after > 0, cancel).ConfigureAwait(false);
    }

    private OrderEntry? EntryOf(EventStoreEntry key) =>
        keys.SplitEvent(key.Key.Span) is var (name, number) ? new OrderEntry(EventPosition.StartOf(key.CreateRevision), name, number) : null;

    private bool IsChunkEnd(OrderEntry next) => (_pending.Count >= sizes.ChunkEntries || _pendingBytes >= ChunkBytes) && next.Revision > _pending[^1].Revision;

    /// <summary>Gives an entry the next place in its revision.</summary>
    private void Add(OrderEntry entry)
    {
        if (entry.Revision > _head.Indexed)
        {
            var before = _pending.Count > 0 ? _pending[^1] : default;
            _pending.Add(before.Revision == entry.Revision ? entry with { Position = before.Position + 1 } : entry);
            _pendingBytes += entry.Name.AsSpan().SequenceEqual(before.Name) ? 0 : entry.Name.Length;
        }
    }

    /// <summary>Stores the pending entries, except those that another query has stored first.</summary>
    /// <param name="revision">The revision up to which they are complete.</param>
    /// <param name="isSwept">Whether they count towards a sweep. Those of the first scan do not: no older entry exists.</param>
    /// <param name="cancel">Cancels the wait for the store.</param>
    private async Task AppendAsync(long revision, bool isSwept, CancellationToken cancel)
    {
        while (_head.Indexed < revision)
        {
            _pending.RemoveAll(entry => entry.Revision <= _head.Indexed);
            var write = new EventStoreWrite();
            if (_pending.Count > 0)
            {
                write.Puts.Add((EventKeys.Numbered(keys.OrderRoot, revision), OrderChunk.Encode(_pending)));
            }

            var counted = _hasDeletions ? _pending.Count : (_pending.Count + SparseSweeps - 1) / SparseSweeps;
            await CommitAsync(write, _head with { Indexed = revision, Unswept = _head.Unswept + (isSwept ? counted : 0) }, cancel).ConfigureAwait(false);
        }

        _pending.Clear();
        _pendingBytes = 0;
        while (_head.Unswept >= sizes.ChunkEntries && await SweepAsync(cancel).ConfigureAwait(false))
        {
            cancel.ThrowIfCancellationRequested();
        }
    }

    /// <summary>
    /// Removes the entries of deleted events from the next chunks, in a cycle through the index. Two entries are checked for each new entry, so the index
    /// has at most about twice as many entries as there are events.
    /// </summary>
    /// <returns>False if another query has changed the index first.</returns>
    private async Task<bool> SweepAsync(CancellationToken cancel)
    {
        var (write, next, entries, bytes) = (new EventStoreWrite(), 0L, 0, 0);
        var query = new EventStoreQuery(EventKeys.Numbered(keys.OrderRoot, _head.SweepFrom), keys.OrderEnd) { Limit = 4, AtLeast = _head.Revision };
        var chunks = store.PagesAsync(query, cancel).SelectMany(static page => page.Page);
        var read = new List<(byte[] Key, List<OrderEntry> Entries)>();
        await foreach (var chunk in chunks.ConfigureAwait(false))
        {
            if (entries >= 2 * sizes.ChunkEntries || bytes >= SweepBytes)
            {
                next = EventKeys.NumberOf(chunk.Key.Span);
                break;
            }

            read.Add((chunk.Key.ToArray(), OrderChunk.Decode(chunk)));
            (entries, bytes) = (entries + read[^1].Entries.Count, bytes + chunk.Key.Length + chunk.Value.Length);
        }

        var existing = (await ExistingAsync([.. read.SelectMany(static chunk => chunk.Entries)], cancel).ConfigureAwait(false)).ToHashSet();
        foreach (var (key, all) in read)
        {
            var kept = all.FindAll(entry => existing.Contains(entry.Position));
            if (kept.Count == 0)
            {
                write.Deletes.Add((key, null));
            }
            else if (kept.Count < all.Count)
            {
                write.Puts.Add((key, OrderChunk.Encode(kept)));
            }
        }

        var (lastDeletion, _) = await store.GetAsync([keys.DeletedTag(null)], cancel).ConfigureAwait(false);
        _hasDeletions = existing.Count < entries || lastDeletion[0] is not null;

        var unswept = entries == 0 ? 0 : Math.Max(0, _head.Unswept - ((entries + 1) / 2));
        return await CommitAsync(write, _head with { SweepFrom = next, Unswept = unswept }, cancel).ConfigureAwait(false);
    }

    /// <summary>Returns the positions of those entries whose events are not deleted, in their order.</summary>
    public async Task<List<long>> ExistingAsync(IReadOnlyList<OrderEntry> entries, CancellationToken cancel)
    {
        var (found, _) = await store.GetAsync([.. entries.Select(keys.EventOf)], cancel, keysOnly: true).ConfigureAwait(false);
        return [.. entries.Where((entry, i) => found[i]?.CreateRevision == entry.Revision).Select(static entry => entry.Position)];
    }

    /// <summary>Commits a change with a new head, or else reads the head that another query has written.</summary>
    private async Task<bool> CommitAsync(EventStoreWrite write, Head head, CancellationToken cancel)
    {
        write.Conditions.Add((keys.OrderHead, _head.Revision));
        write.Puts.Add((keys.OrderHead, Encoding.UTF8.GetBytes(FormattableString.Invariant($"{head.Indexed} {head.SweepFrom} {head.Unswept}"))));
        var (revision, isApplied) = await store.CommitPatientlyAsync(write, cancel).ConfigureAwait(false);
        _head = head with { Revision = revision };
        if (!isApplied)
        {
            _ = await ReadHeadAsync(cancel).ConfigureAwait(false);
        }

        return isApplied;
    }

    /// <returns>The store's revision.</returns>
    private async Task<long> ReadHeadAsync(CancellationToken cancel)
    {
        var (found, revision) = await store.GetAsync([keys.OrderHead], cancel).ConfigureAwait(false);
        _head = found[0] is { } head ? Head.Of(head) : default;
        return revision;
    }

    /// <param name="Indexed">The revision up to which the index is complete; 0 without an index.</param>
    /// <param name="SweepFrom">The number of the chunk at which the next sweep starts.</param>
    /// <param name="Unswept">New entries for which no older entries were checked yet.</param>
    /// <param name="Revision">The revision of the head's key.</param>
    private readonly record struct Head(long Indexed, long SweepFrom, long Unswept, long Revision)
    {
        public static Head Of(EventStoreEntry key) =>
            Encoding.UTF8.GetString(key.Value.Span).Split(' ').Select(Number).ToArray() is [>= 0 and var indexed, >= 0 and var from, >= 0 and var unswept]
                && indexed < key.ModRevision && from <= indexed
                ? new Head(indexed, from, unswept, key.ModRevision)
                : throw new InvalidDataException(
                    $"The key {Encoding.UTF8.GetString(key.Key.Span)} is not the head of the index of all events: another client has written it. "
                        + "Delete it with etcdctl del. The next query then rebuilds the index.");

        private static long Number(string text) => long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : -1;
    }
}
