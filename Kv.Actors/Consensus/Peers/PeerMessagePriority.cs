using Kv.Actors.Raft;

namespace Kv.Actors.Peers;

/// <summary>Decides which messages between members overtake others: heartbeats and votes never wait behind bulk messages.</summary>
public static class PeerMessagePriority
{
    private const int BulkBodyBytes = 4096;

    /// <summary>
    /// Whether a message belongs to the bulk stream, as it is large or must not overtake large ones: entries, forwarded requests,
    /// chunks of snapshots.
    /// </summary>
    public static bool IsBulk(PeerMessage message) => message switch
    {
        PeerMessage.Consensus { Message: RaftMessage.Append or RaftMessage.Propose } or PeerMessage.SnapshotChunk => true,
        PeerMessage.Ask { Body.Length: > BulkBodyBytes } or PeerMessage.Answer { Body.Length: > BulkBodyBytes } => true,
        _ => false,
    };
}
