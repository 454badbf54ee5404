using Kv.Actors.Model;

namespace Kv.Actors.Replication;

/// <summary>A window over the proposals that a follower forwards to the leader: a limited number of bytes is in flight, and the rest is queued.</summary>
/// <remarks>
/// The connection drops messages when its queue is full, and their callers would then wait in vain.
/// <code>
///  4 bytes   Add(a: 3) Add(b: 3)   Take -> a     in flight: a   waiting: b
///            a is answered         Take -> b     in flight: b
/// </code>
/// </remarks>
/// <param name="maxBytes">The maximum bytes of requests in flight; a single larger request is also allowed. 0 means no limit.</param>
/// <param name="isUnanswered">Whether the caller of a request still waits.</param>
internal sealed class ForwardWindow(long maxBytes, Func<RequestId, bool> isUnanswered)
{
    private readonly Queue<Proposal> _waiting = new();
    private readonly Queue<(RequestId Id, int Bytes)> _inFlight = new();
    private long _bytes;                                       // bytes in flight, including some proposals that have been answered since

    /// <summary>Whether proposals wait.</summary>
    public bool HasWaiting => _waiting.Count > 0;

    public void Add(Proposal proposal) => _waiting.Enqueue(proposal);

    /// <summary>Takes the proposals that may be sent now, in order.</summary>
    public List<Proposal> Take()
    {
        var taken = new List<Proposal>(_waiting.Count);
        while (_waiting.TryPeek(out var next) && HasRoom(next.Bytes.Length))
        {
            taken.Add(_waiting.Dequeue());
            if (maxBytes > 0)
            {
                _inFlight.Enqueue((next.Id, next.Bytes.Length));
                _bytes += next.Bytes.Length;
            }
        }

        return taken;
    }

    /// <summary>Removes the first proposal that waits if it was made before <paramref name="deadline"/>.</summary>
    public bool TryTakeOverdue(MonotonicTime deadline, out Proposal? overdue)
    {
        overdue = _waiting.TryPeek(out var oldest) && oldest.Since < deadline ? _waiting.Dequeue() : null;
        return overdue is not null;
    }

    /// <summary>Resets the in-flight count after the leader or the connection has changed, because the proposals in flight may be lost.</summary>
    public void Restart()
    {
        _inFlight.Clear();
        _bytes = 0;
    }

    private bool HasRoom(int bytes)
    {
        while (maxBytes > 0 && _bytes + bytes > maxBytes && _inFlight.TryPeek(out var oldest) && !isUnanswered(oldest.Id))
        {
            _bytes -= _inFlight.Dequeue().Bytes;
        }

        return maxBytes == 0 || _bytes == 0 || _bytes + bytes <= maxBytes;
    }
}
