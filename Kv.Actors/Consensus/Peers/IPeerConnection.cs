namespace Kv.Actors.Peers;

/// <summary>The connection to one other member. Thread-safe; no call blocks.</summary>
/// <remarks>
/// There are two kinds of messages: bulk messages (entries, forwarded requests and snapshot chunks) and all others. Order is guaranteed within each kind, but
/// other messages may overtake bulk messages (<see cref="PeerMessagePriority.IsBulk"/>). Delivery is at most once.
/// </remarks>
public interface IPeerConnection
{
    /// <summary>Queues a message for the next <see cref="Flush"/>.</summary>
    /// <returns>False if the queue is full or the member is unreachable. The message is then dropped, together with all queued messages of its kind.</returns>
    bool TrySend(PeerMessage message);

    /// <summary>Returns whether a queue was full since the last call. If not, messages were dropped only because the member was unreachable.</summary>
    internal bool TakeOverflow() => true;

    /// <summary>Sends the queued messages.</summary>
    void Flush();

    /// <summary>Drops the queue and reconnects. Called when the member is silent.</summary>
    void Reset();

    /// <summary>Sends the queued messages and closes the connection, within a few seconds.</summary>
    void Close();
}
