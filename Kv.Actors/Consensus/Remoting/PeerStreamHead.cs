using System.Net;
using Kv.Actors.Model;

namespace Kv.Actors.Remoting;

/// <summary>The kinds of streams between members.</summary>
public enum PeerStreamKind
{
    /// <summary>Small messages that must not be delayed: heartbeats, votes, acknowledgements.</summary>
    Prompt,

    /// <summary>Entries, forwarded requests and snapshots.</summary>
    Bulk,

    /// <summary>Messages of Akka.Remote.</summary>
    Akka,

    /// <summary>Like <see cref="Prompt"/>, but the called member sends. The caller opens it if that member cannot call it.</summary>
    ReversedPrompt,

    /// <summary>The same for <see cref="Bulk"/>.</summary>
    ReversedBulk,
}

/// <summary>The head of a stream between members: its kind, the cluster, sender and receiver.</summary>
/// <param name="Kind">The kind of messages in the stream.</param>
/// <param name="Cluster">The sender's cluster; 0 if the sender does not know it yet.</param>
/// <param name="From">The member that opens it; 0 while it does not know its id yet.</param>
/// <param name="To">The receiver; 0 if it is unknown.</param>
public sealed record PeerStreamHead(PeerStreamKind Kind, ClusterId Cluster, NodeId From, NodeId To)
{
    /// <summary>The sender's incarnation; 0 if it has none yet, or its release does not report one.</summary>
    public ulong Incarnation { get; init; }

    /// <summary>Id of the sender's lineage; 0 while it has none.</summary>
    public ulong Lineage { get; init; }

    /// <summary>Identifies the state that the sender's lineage began with; 0 from releases without lineages.</summary>
    public ulong LineageBasis { get; init; }

    /// <summary>The remote address; null for a Unix socket. Set on the accepting side.</summary>
    public IPAddress? Remote { get; init; }

    /// <summary>Whether the sender presented a certificate that is valid for members. Set on the accepting side.</summary>
    public bool HasCertificate { get; init; }

    /// <summary>Why a protected member does not accept the sender as a member; null if it does, or is not protected. Set on the accepting side.</summary>
    internal string? Distrust { get; init; }

    /// <summary>Whether the sender has yet to prove the key that it has named. Until then it must not displace another process of its member.</summary>
    internal bool IsUnproven { get; init; }

    internal bool IsReversed => Kind is PeerStreamKind.ReversedPrompt or PeerStreamKind.ReversedBulk;

    internal bool IsBulk => Kind is PeerStreamKind.Bulk or PeerStreamKind.ReversedBulk;
}
