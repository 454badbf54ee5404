using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Replication;

namespace Kv.Gateway.Grpc;

/// <summary>
/// Refuses calls which this member cannot serve in its state: most calls on a learner, and those with <c>hasleader:
/// true</c> without a leader.
/// </summary>
/// <remarks>Source: docs/reference/semantics/membership.md §4, docs/reference/semantics/watch.md §8.</remarks>
internal static class MemberStateCheck
{
    private const string StatusCall = "/etcdserverpb.Maintenance/Status",
        SnapshotCall = "/etcdserverpb.Maintenance/Snapshot", RangeCall = "/etcdserverpb.KV/Range";

    /// <summary>Returns the error that a call is refused with, or none. HTTP endpoints and services other than etcd's are never refused.</summary>
    public static KvError Refusal(RaftView raft, string path, string? hasLeader)
    {
        if (!path.StartsWith("/etcdserverpb.", StringComparison.Ordinal) && !path.StartsWith("/v3", StringComparison.Ordinal))
        {
            return KvError.None;
        }

        // Range passes here because the decision depends on the request: see CheckRange.
        var call = path is StatusCall or SnapshotCall or RangeCall ? CallKind.EtcdLocalRead : CallKind.Etcd;
        if (!LearnerRule.Allows(raft, call))
        {
            return KvError.NotSupportedForLearner;
        }

        return !raft.HasLeader && LeaderLossMonitor.IsAsked(hasLeader) ? KvError.NoLeader : KvError.None;
    }

    /// <summary>Whether a call may read this member's local keys. A member that is waiting for the cluster's data must refuse such calls.</summary>
    public static bool ReadsData(string path) =>
        path is RangeCall or SnapshotCall or "/etcdserverpb.KV/RangeStream" or "/etcdserverpb.KV/Txn" or "/etcdserverpb.Watch/Watch"
            or "/v3electionpb.Election/Leader" or "/v3electionpb.Election/Observe";

    /// <summary>Checks a range request: only a serializable one is a local read.</summary>
    public static KvError CheckRange(RaftView raft, RangeRequest request) =>
        LearnerRule.Check(raft, request.Serializable ? CallKind.EtcdLocalRead : CallKind.Etcd);
}
