using System.Collections.Concurrent;
using Kv.Actors.Model;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Tenants.Scheduling;

namespace Kv.Actors.Replication;

/// <summary>The callers that wait for proposals of this member, by request id. Bounded.</summary>
/// <remarks>Thread-safe: the gateway adds, the store takes, a timer sweeps. Adding and taking are O(1).</remarks>
internal sealed class ProposalTable
{
    /// <summary>Requests up to this size are limited only by their number, so that large ones do not keep them out.</summary>
    public const int SmallBytes = 2048;

    private readonly ConcurrentDictionary<ulong, Proposal> _waiting = new(Environment.ProcessorCount * 2, 1024);
    private readonly int _limit;
    private long _nextId;
    private long _count;
    private long _bytes;
    private long _failed;
    private long _appliedTicks;
    private int _largeCount;

    /// <summary>Creates an empty table.</summary>
    /// <param name="self">The member whose requests these are; its low 16 bits begin every id.</param>
    /// <param name="startMilliseconds">Wall-clock milliseconds at start, so that ids of an earlier run are not reused.</param>
    /// <param name="limit">Callers that may wait at once.</param>
    public ProposalTable(NodeId self, long startMilliseconds, int limit)
    {
        _limit = limit;
        // 16 bits of the member's id, 40 of the start time, 8 for the counter, which may overflow into the time: like etcd's id generator.
        _nextId = (long)((self.Value << 48) | (((ulong)startMilliseconds & 0xff_ffff_ffff) << 8));
    }

    /// <summary>Number of callers that wait.</summary>
    public long Count => Interlocked.Read(ref _count);

    /// <summary>Size of the waiting proposals.</summary>
    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>Number of waiting proposals above <see cref="SmallBytes"/>.</summary>
    public int LargeCount => Volatile.Read(ref _largeCount);

    /// <summary>The estimated work of all members' requests that the store has applied since the start.</summary>
    public TimeSpan AppliedWork => new(Volatile.Read(ref _appliedTicks));

    /// <summary>Called after a proposal has left the table, on the thread that took it.</summary>
    public Action? Taken { get; set; }

    /// <summary>Number of proposals that failed since the start.</summary>
    public long Failed => Interlocked.Read(ref _failed);

    /// <summary>Creates a request id that is unique in the cluster.</summary>
    public RequestId NextId() => new((ulong)Interlocked.Increment(ref _nextId));

    /// <summary>Adds a caller; false when the table is full, which is answered by <see cref="KvError.RequestTooManyRequests"/>.</summary>
    public bool TryAdd(Proposal proposal)
    {
        if (Interlocked.Increment(ref _count) > _limit)
        {
            Interlocked.Decrement(ref _count);
            return false;
        }

        AddBytes(proposal.Bytes.Length);
        _waiting[proposal.Id.Value] = proposal;
        return true;
    }

    /// <summary>Removes and returns the caller of a request; null if it is no longer waiting.</summary>
    public Proposal? Take(RequestId id)
    {
        if (!_waiting.TryRemove(id.Value, out var proposal))
        {
            return null;
        }

        Interlocked.Decrement(ref _count);
        AddBytes(-proposal.Bytes.Length);
        Taken?.Invoke();
        return proposal;
    }

    /// <summary>Removes and returns the caller of a log entry; null if no caller on this member waits for it.</summary>
    /// <remarks>The request id alone is not enough: it contains only 16 bits of the member id, which two members may share.</remarks>
    /// <param name="id">Id of the entry's request.</param>
    /// <param name="entry">The entry's bytes.</param>
    public Proposal? Take(RequestId id, ReadOnlySpan<byte> entry) =>
        _waiting.TryGetValue(id.Value, out var proposal) && entry.SequenceEqual(proposal.Bytes.Span) ? Take(id) : null;

    /// <summary>Adds a request to <see cref="AppliedWork"/>. Only the store calls it.</summary>
    public void CountApplied(int bytes) => Volatile.Write(ref _appliedTicks, _appliedTicks + RequestWeight.OfWrite(operations: 1, bytes, scannedKeys: 0).Ticks);

    /// <summary>Whether a caller waits for a request.</summary>
    public bool Contains(RequestId id) => _waiting.ContainsKey(id.Value);

    /// <summary>Lists the waiting proposals in the order of their ids. O(waiting).</summary>
    public IReadOnlyList<Proposal> Waiting() => [.. _waiting.Values.OrderBy(static proposal => proposal.Id.Value)];

    /// <summary>Removes and returns the callers of matching requests. O(waiting).</summary>
    public IReadOnlyList<Proposal> TakeWhere(Func<InternalRaftRequest, bool> wanted)
    {
        ArgumentNullException.ThrowIfNull(wanted);
        return [.. _waiting.Values.Where(proposal => wanted(proposal.Request)).Select(proposal => Take(proposal.Id)).OfType<Proposal>()];
    }

    /// <summary>Removes and fails one caller.</summary>
    public void Fail(RequestId id, KvError error)
    {
        if (Take(id) is { } proposal && proposal.Fail(error))
        {
            Interlocked.Increment(ref _failed);
        }
    }

    /// <summary>Fails every caller that has waited since before <paramref name="deadline"/>. O(waiting).</summary>
    public void Sweep(MonotonicTime deadline, KvError error) => Sweep(deadline, _ => error);

    /// <summary>
    /// Fails every caller that has waited since before <paramref name="deadline"/>, with an error that depends on when it began to wait. O(waiting).
    /// </summary>
    public void Sweep(MonotonicTime deadline, Func<MonotonicTime, KvError> error)
    {
        ArgumentNullException.ThrowIfNull(error);
        foreach (var (id, proposal) in _waiting)
        {
            if (proposal.Since < deadline)
            {
                Fail(new RequestId(id), error(proposal.Since));
            }
        }
    }

    /// <summary>Fails every caller.</summary>
    public void FailAll(KvError error) => Sweep(MonotonicTime.Never, error);

    private void AddBytes(int bytes)
    {
        Interlocked.Add(ref _bytes, bytes);
        if (bytes is > SmallBytes or < -SmallBytes)
        {
            Interlocked.Add(ref _largeCount, Math.Sign(bytes));
        }
    }
}
