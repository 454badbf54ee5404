using System.Buffers.Binary;

namespace Kv.Actors.Events;

/// <summary>
/// Batches the writes of many persistent actors into few transactions. Writes that arrive while transactions are in flight go into the next one. Thread-safe.
/// </summary>
internal sealed class EventBatcher(IEventStore store)
{
    /// <summary>Maximum number of transactions in flight.</summary>
    private const int MaxInFlight = 8;

    /// <summary>
    /// Number of waiting writes, per transaction in flight, that justifies starting another transaction. A transaction costs as much as many events.
    /// </summary>
    private const int MinWaitingPerTransaction = 32;

    /// <summary>The overhead in bytes and operations that each write adds to a transaction.</summary>
    private const int OverheadBytes = 64;

    private readonly Lock _gate = new();
    private readonly Queue<Waiting> _queue = new();
    private int _inFlight;

    /// <summary>Commits a write, possibly in one transaction with other writes.</summary>
    /// <param name="write">The write. The caller must not modify it afterwards.</param>
    /// <param name="places">Four-byte values that receive each event's position in the transaction, in order.</param>
    /// <returns>The revision of the transaction, and whether the conditions were true.</returns>
    /// <exception cref="EventStoreException">The write failed, or its outcome is unknown.</exception>
    public Task<(long Revision, bool IsApplied)> CommitAsync(EventStoreWrite write, IReadOnlyList<byte[]>? places = null)
    {
        var waiting = new Waiting(write, places ?? [], store.Promise<(long, bool)>());
        lock (_gate)
        {
            _queue.Enqueue(waiting);
            if (_inFlight == MaxInFlight || _queue.Count < _inFlight * MinWaitingPerTransaction)
            {
                return waiting.Done.Task;
            }

            _inFlight++;
        }

        _ = SendAsync();
        return waiting.Done.Task;
    }

    /// <summary>Sends transactions one after another until no write is waiting. Never throws: failures go to the waiting callers.</summary>
    private async Task SendAsync()
    {
        while (Take() is { Count: > 0 } batch)
        {
            await SendAsync(batch).ConfigureAwait(false);
        }
    }

    private async Task SendAsync(List<Waiting> batch)
    {
        try
        {
            var place = 0;
            foreach (var value in batch.SelectMany(static waiting => waiting.Places))
            {
                BinaryPrimitives.WriteInt32BigEndian(value, place++);
            }

            var done = await CommitAsync([.. batch.Select(static waiting => waiting.Write)]).ConfigureAwait(false);
            for (var i = 0; i < batch.Count; i++)
            {
                batch[i].Done.TrySetResult((done.Revision, done.Made[i]));
            }
        }
        catch (EventStoreException refused) when (batch.Count > 1 && !refused.IsTemporary)
        {
            // One of the writes caused the failure, so the others must not be refused with it.
            foreach (var waiting in batch)
            {
                await SendAsync([waiting]).ConfigureAwait(false);
            }
        }
#pragma warning disable CA1031 // every failure is passed to the waiting callers
        catch (Exception failure)
#pragma warning restore CA1031
        {
            foreach (var waiting in batch)
            {
                waiting.Done.TrySetException(failure);
            }
        }
    }

    /// <summary>Commits writes, each with its own conditions.</summary>
    /// <remarks>
    /// The conditions are nearly always true, so the first attempt commits all writes or none. That is cheaper than one nested transaction per write.
    /// </remarks>
    private async Task<EventStoreCommit> CommitAsync(EventStoreWrite[] writes)
    {
        if (writes.Length > 1 && TryJoin(writes) is { } all && await store.CommitAsync([all]).ConfigureAwait(false) is { Made: [true] } done)
        {
            var made = new bool[writes.Length];
            Array.Fill(made, true);
            return done with { Made = made };
        }

        return await store.CommitAsync(writes).ConfigureAwait(false);
    }

    /// <summary>
    /// Merges several writes into one. Returns null if the result would have too many operations, if a write has a condition on a range, or if it deletes
    /// keys, because deletions must stay in order.
    /// </summary>
    private EventStoreWrite? TryJoin(EventStoreWrite[] writes)
    {
        var (conditions, puts) = (0, 0);
        foreach (var write in writes)
        {
            (conditions, puts) = (conditions + write.KeyConditions, puts + write.Puts.Count);
            if (Math.Max(conditions, puts) > store.Limits.Operations || write.Deletes.Count > 0 || write.MustBeEmpty is not null)
            {
                return null;
            }
        }

        var all = new EventStoreWrite();
        all.Puts.Capacity = puts;
        foreach (var write in writes)
        {
            all.Conditions.AddRange(write.Conditions);
            all.Values.AddRange(write.Values);
            all.Created.AddRange(write.Created);
            all.Puts.AddRange(write.Puts);
        }

        return all;
    }

    /// <summary>
    /// Takes as many writes as fit into a transaction. Returns none, which ends this sender, if too few are waiting to justify another transaction.
    /// </summary>
    private List<Waiting> Take()
    {
        var (batch, bytes, operations, places) = (new List<Waiting>(), 0, 0, 0);
        lock (_gate)
        {
            while ((batch.Count > 0 || _queue.Count >= (_inFlight - 1) * MinWaitingPerTransaction) && _queue.TryPeek(out var next))
            {
                (bytes, operations, places) = (bytes + next.Bytes, Math.Max(operations, next.Operations), places + next.Places.Count);
                if (batch.Count > 0
                    && (bytes > store.Limits.Bytes || batch.Count + 1 + operations > store.Limits.Operations || places > EventPosition.MaxPlace))
                {
                    break;
                }

                batch.Add(_queue.Dequeue());
            }

            _inFlight -= batch.Count == 0 ? 1 : 0;
        }

        return batch;
    }

    private sealed class Waiting(EventStoreWrite write, IReadOnlyList<byte[]> places, TaskCompletionSource<(long, bool)> done)
    {
        public EventStoreWrite Write => write;

        public IReadOnlyList<byte[]> Places => places;

        public TaskCompletionSource<(long Revision, bool IsApplied)> Done => done;

        public int Operations { get; } = Math.Max(write.KeyConditions + 1, write.Puts.Count + write.Deletes.Count);

        public int Bytes { get; } = OverheadBytes + write.Puts.Sum(static put => OverheadBytes + put.Key.Length + put.Value.Length)
            + write.Conditions.Sum(static one => one.Key.Length) + write.Values.Sum(static one => one.Key.Length + one.Value.Length)
            + write.Created.Sum(static one => one.Key.Length) + (2 * write.MustBeEmpty?.From.Length ?? 0);
    }
}
