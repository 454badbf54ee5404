using Kv.Actors.Raft;

namespace Kv.Actors.Replication;

/// <summary>The forwarded proposals that wait on a leader whose store is behind. Followers that apply faster would otherwise fill its memory.</summary>
/// <remarks>A follower sends no more than its window until it has answers, so only repeated timeouts there can reach <paramref name="maxBytes"/>.</remarks>
/// <param name="maxBytes">The size at which further proposals are dropped, as if the network had lost them.</param>
internal sealed class HeldForwards(long maxBytes)
{
    private readonly Queue<RaftMessage.Propose> _waiting = new();
    private long _bytes;

    public bool IsEmpty => _waiting.Count == 0;

    public void Add(RaftMessage.Propose message)
    {
        if (_bytes < maxBytes)
        {
            _waiting.Enqueue(message);
            _bytes += SizeOf(message);
        }
    }

    /// <summary>Removes the oldest message.</summary>
    public RaftMessage.Propose Take()
    {
        var message = _waiting.Dequeue();
        _bytes -= SizeOf(message);
        return message;
    }

    private static long SizeOf(RaftMessage.Propose message) => message.Entries.Sum(static entry => (long)entry.Size);
}
