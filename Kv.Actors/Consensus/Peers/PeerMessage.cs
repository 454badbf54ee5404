using System.Collections.Immutable;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Raft;

namespace Kv.Actors.Peers;

/// <summary>The messages between members. Any of them may be lost; none is a system message of Akka.</summary>
public abstract record PeerMessage
{
    private PeerMessage()
    {
    }

    /// <summary>Id of the cluster; 0 from a joining member that does not know it yet.</summary>
    public ClusterId Cluster { get; init; }

    /// <summary>Id of the sender; 0 if it does not know its id yet.</summary>
    public NodeId From { get; init; }

    /// <summary>Id of the receiver; 0 if the sender cannot know it.</summary>
    public NodeId To { get; init; }

    /// <summary>The sender's lineage.</summary>
    internal LineageTag Lineage { get; init; }

    /// <summary>Whether the sender has not proved to a protected member that it is a member too. Set by the receiver's transport.</summary>
    internal bool IsFromStranger { get; init; }

    /// <summary>A message of the consensus core.</summary>
    /// <param name="Message">The message; its own sender and receiver are the envelope's.</param>
    /// <param name="Incarnation">The sender's incarnation, within which forwarded proposals are numbered.</param>
    /// <param name="Number">The number of a forwarded proposal; 0 for all other messages.</param>
    public sealed record Consensus(RaftMessage Message, ulong Incarnation = 0, ulong Number = 0) : PeerMessage;

    /// <summary>Asks whether a member is alive.</summary>
    /// <param name="SentAt">The sender's own monotonic clock.</param>
    /// <param name="PeerUrls">Peer URLs of the sender.</param>
    public sealed record Ping(MonotonicTime SentAt, ImmutableArray<string> PeerUrls) : PeerMessage;

    /// <summary>Answers a ping and returns its time.</summary>
    public sealed record Pong(MonotonicTime SentAt) : PeerMessage;

    /// <summary>A call that the receiver is to execute.</summary>
    public sealed record Ask(ulong Id, PeerRpc Call, ReadOnlyMemory<byte> Body) : PeerMessage;

    /// <summary>The result of a call.</summary>
    public sealed record Answer(ulong Id, KvError Error, ReadOnlyMemory<byte> Body) : PeerMessage;

    /// <summary>The receiver was removed from the cluster.</summary>
    public sealed record Removed : PeerMessage;

    /// <summary>Offers a snapshot.</summary>
    /// <param name="Meta">Metadata of the snapshot.</param>
    /// <param name="Term">The leader's term.</param>
    /// <param name="Id">The sender's unique id for the snapshot.</param>
    /// <param name="AboutBytes">Approximate size.</param>
    public sealed record SnapshotOffer(SnapshotMeta Meta, ulong Term, ReadOnlyMemory<byte> Id, long AboutBytes = 0) : PeerMessage
    {
        /// <summary>Whether the chunks are a manifest with its segments, rather than a bbolt file.</summary>
        internal bool HasSegments { get; init; }
    }

    /// <summary>A chunk of a snapshot, in the format of <see cref="Kv.Persistence.Checkpoint.SnapshotFile"/>.</summary>
    /// <param name="Id">The snapshot's id.</param>
    /// <param name="Offset">Offset in the body.</param>
    /// <param name="Data">The bytes of the chunk.</param>
    /// <param name="IsTail">Whether this is the tail, which follows the body.</param>
    public sealed record SnapshotChunk(ReadOnlyMemory<byte> Id, long Offset, ReadOnlyMemory<byte> Data, bool IsTail = false) : PeerMessage;

    /// <summary>Acknowledges a snapshot up to an offset.</summary>
    /// <param name="Id">The snapshot's id.</param>
    /// <param name="Offset">The number of body bytes received.</param>
    /// <param name="State">Whether more is wanted.</param>
    /// <param name="Reason">Why it is refused.</param>
    public sealed record SnapshotAck(ReadOnlyMemory<byte> Id, long Offset, SnapshotState State, string Reason = "") : PeerMessage
    {
        /// <summary>Whether the sender's release can receive segments.</summary>
        internal bool ReadsSegments { get; init; }
    }

    /// <summary>A joining member's request for the cluster's member list.</summary>
    /// <param name="PeerUrls">URLs for the answer.</param>
    /// <param name="Number">Identifies the request.</param>
    public sealed record MemberListRequest(ImmutableArray<string> PeerUrls, ulong Number) : PeerMessage
    {
        /// <summary>Whether the member at these URLs has no usable data and asks to be readmitted under a new id.</summary>
        public bool Rejoins { get; init; }

        /// <summary>The name of a member without usable data: one that asks to be readmitted, or a pod on its first start.</summary>
        public string Name { get; init; } = "";

        /// <summary>Whether it asks to be admitted as a replica.</summary>
        internal bool IsReplica { get; init; }
    }

    /// <summary>The members of the cluster; the envelope has the cluster's id.</summary>
    /// <param name="Members">The members, as far as the responding member knows.</param>
    /// <param name="RemovedIds">Ids of removed members.</param>
    /// <param name="Number">The number of the request.</param>
    public sealed record MemberListResponse(ImmutableArray<ClusterMember> Members, ImmutableArray<ulong> RemovedIds, ulong Number) : PeerMessage
    {
        /// <summary>Why a rejoining member has to wait; empty if the sender does not make that decision.</summary>
        public string Wait { get; init; } = "";

        /// <summary>The sender's lineage in full.</summary>
        internal Lineage SenderLineage { get; init; } = Membership.Lineage.None;

        /// <summary>Whether the sender may have missed that a member has served: <see cref="MemberListFreshness"/>.</summary>
        internal bool MayBeBehind { get; init; }

        /// <summary>Whether the sender's release supports replicas.</summary>
        internal bool KnowsReplicas { get; init; } = true;

        /// <summary>Whether this is a refusal, without members, because the process that has asked has no credential.</summary>
        internal bool NeedsCredential { get; init; }
    }

    /// <summary>Bytes that are not a valid message. They are counted and refused, regardless of the sender.</summary>
    public sealed record Unreadable(string Reason) : PeerMessage;
}

/// <summary>A receiver's answers to a snapshot. Numbers are part of the protocol.</summary>
public enum SnapshotState : byte
{
    /// <summary>More chunks are wanted.</summary>
    Wanted = 0,

    /// <summary>The snapshot is complete, verified and durable; or the receiver no longer needs it, because it has applied later entries.</summary>
    Stored = 1,

    /// <summary>The snapshot cannot be received.</summary>
    Refused = 2,
}
