namespace Kv.Actors.Peers;

/// <summary>The calls between members. Numbers are part of the protocol and never change.</summary>
public enum PeerRpc : byte
{
    /// <summary>Renew a lease; <c>LeaseKeepAliveRequest</c>, <c>LeaseKeepAliveResponse</c>.</summary>
    KeepAlive = 1,

    /// <summary>A lease's remaining time; <c>LeaseTimeToLiveRequest</c>, <c>LeaseTimeToLiveResponse</c>.</summary>
    TimeToLive = 2,

    /// <summary>Promote a learner; <c>MemberPromoteRequest</c>, <c>MemberPromoteResponse</c>.</summary>
    Promote = 3,

    /// <summary>Hash of the keys; <c>HashKVRequest</c>, <c>HashKVResponse</c>.</summary>
    HashKv = 4,

    /// <summary>Status of the member; <c>StatusRequest</c>, <c>StatusResponse</c>.</summary>
    Status = 5,

    /// <summary>
    /// Readmit a member without data. The request is a <c>MemberListRequest</c>, with <c>rejoins</c> set when a member forwards it to the leader. The response
    /// is the reason to wait, as UTF-8.
    /// </summary>
    Rejoin = 6,

    /// <summary>
    /// The member's metrics, for the web UI and the findings; <c>MemberFiguresRequest</c>, <c>MemberFigures</c>. The first release does not support it.
    /// </summary>
    Figures = 7,

    /// <summary>Transfer leadership; <c>MoveLeaderRequest</c>, empty response. Members of the first release do not support it.</summary>
    TransferLeader = 8,

    /// <summary>Hash of the live keys in a range; <c>SliceHashRequest</c>, <c>SliceHashResponse</c>.</summary>
    HashSlice = 9,

    /// <summary>Check for surplus members now. The request is empty; the response is the receiver's own <c>kv.cluster.size</c>, as UTF-8.</summary>
    Size = 10,

    /// <summary>Renew many leases; the request lists their ids, the response those that have ended. Since data version 3.</summary>
    KeepAliveBatch = 11,

    /// <summary>Exchange reports about the continuous backup, as JSON. Members of release 0.2.0 and earlier do not support it.</summary>
    BackupReport = 12,

    /// <summary>Report the sender's active tenants, as JSON; empty response. Since data version 4.</summary>
    TenantActivity = 13,

    /// <summary>The member's clients and counters by tenant, as JSON; empty request. Since data version 4.</summary>
    TenantLoads = 14,

    /// <summary>Asks whether the member supports replicas; empty request and response. Releases up to 0.4.0 lack this call and the later ones.</summary>
    SupportsReplicas = 15,

    /// <summary>Tells a replica that its data differs from that of the voters; empty request and response.</summary>
    ReplicaDiffers = 16,

    /// <summary>Reports a <c>LeaderCandidacy</c>. The leader's response is its reason to keep leadership, as UTF-8.</summary>
    Candidacy = 17,

    /// <summary>Tells the leader that an operator has chosen it; empty request and response.</summary>
    KeepLeadership = 18,
}

/// <summary>The result of a call.</summary>
/// <param name="Error">None, or why there is no body.</param>
/// <param name="Body">The response message's bytes.</param>
public readonly record struct PeerReply(Model.KvError Error, ReadOnlyMemory<byte> Body);
