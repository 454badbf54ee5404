namespace Kv.Actors.Raft;

/// <summary>The leader's read requests that wait for a heartbeat round (thesis §6.4).</summary>
/// <remarks>
/// Reads that come between two heartbeats share a position: the number of the batch. A heartbeat seals the batch and carries its
/// position; once a quorum has answered that position or a later one, all reads up to it are confirmed together.
/// <code>
///  Add(7) Add(8)   waiting 7@1 8@1
///  Seal() = 1      the heartbeat says 1
///  Add(9)          waiting 7@1 8@1 9@2
///  a quorum says 1 7 and 8 are answered
/// </code>
/// Positions never repeat while the process lives, so a late answer from an earlier term confirms nothing.
/// </remarks>
internal sealed class ReadIndexQueue
{
    private readonly Queue<Waiting> _waiting = [];
    private ulong _open = 1;

    /// <summary>A read request and the node to answer.</summary>
    /// <param name="From">The node that asked.</param>
    /// <param name="Context">The node's number for the read.</param>
    /// <param name="Index">The highest index that any member could know to be committed when it arrived.</param>
    /// <param name="Position">The read's batch.</param>
    /// <param name="IsConfirmed">Whether the request itself has completed a quorum.</param>
    public readonly record struct Waiting(ulong From, ulong Context, ulong Index, ulong Position, bool IsConfirmed);

    /// <summary>Number of reads without an answer.</summary>
    public int Count => _waiting.Count;

    /// <summary>Whether reads were added after the last heartbeat.</summary>
    public bool HasUnsealed { get; private set; }

    /// <summary>Adds a read request.</summary>
    public void Add(ulong from, ulong context, ulong index, bool isConfirmed)
    {
        _waiting.Enqueue(new Waiting(from, context, index, _open, isConfirmed));
        HasUnsealed = true;
    }

    /// <summary>Returns the position for the next heartbeats: the latest batch, or 0 if nothing waits.</summary>
    public ulong Seal()
    {
        if (HasUnsealed)
        {
            HasUnsealed = false;
            _open++;
        }

        return _waiting.Count == 0 ? 0 : _open - 1;
    }

    /// <summary>Returns the oldest read; false if there is none.</summary>
    public bool TryPeek(out Waiting read) => _waiting.TryPeek(out read);

    /// <summary>Removes the oldest read.</summary>
    public void Dequeue() => _waiting.Dequeue();

    /// <summary>Removes all reads; positions are not reused.</summary>
    public void Clear()
    {
        Seal();
        _waiting.Clear();
    }
}
