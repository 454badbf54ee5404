using Kv.Actors.Adapters.Shared;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Raft;
using Kv.Actors.Replication;

namespace Kv.Gateway.ZooKeeper.Words;

/// <summary>Describes the member's place in its cluster in ZooKeeper's terms. Thread-safe.</summary>
internal sealed class MemberRole(StoreClient store, MemberInsight insight)
{
    public const string Standalone = "standalone", Leader = "leader", Follower = "follower", Observer = "observer";

    /// <summary>Half of the default timeout of a Kubernetes probe.</summary>
    private static readonly TimeSpan _catchUpTimeout = TimeSpan.FromMilliseconds(500);

    private volatile LeaderLink? _caughtUpOn;

    public bool IsServing =>
        store.Node is { HasCurrentData: true, Status.Raft: { HasLeader: true } raft } && LearnerRule.Allows(raft, CallKind.ZooKeeper);

    public string Mode => store.Node.Status.Raft switch
    {
        { IsSoleVoter: true } => Standalone,
        { IsLeader: true } => Leader,
        { IsReplica: true } => Observer,
        _ => Follower,
    };

    /// <summary>Whether this follower has caught up since it connected to its leader. As in ZooKeeper, later lag does not count.</summary>
    /// <remarks>A follower's own commit index ends with its log, so only a read index shows how far the leader is.</remarks>
    public async Task<bool> HasCaughtUpAsync()
    {
        var raft = store.Node.Status.Raft;
        var link = new LeaderLink(raft.Term, store.Node.Peers.ConnectedSince(new NodeId(raft.Leader)));
        if (link.ConnectedSince is not null && link == _caughtUpOn)
        {
            return true;
        }

        using var timeout = new CancellationTokenSource(_catchUpTimeout, store.Clock);
        try
        {
            var read = await store.ReadLinearizableAsync(timeout.Token).ConfigureAwait(false);
            _caughtUpOn = read.Ok ? link : null;
            return read.Ok;
        }
        catch (OperationCanceledException)
        {
            return false;
        }
    }

    /// <summary>Lists the members that are connected to this leader. A member is in sync if its log matches and it gets entries, not a snapshot.</summary>
    public Task<(bool IsVoter, bool IsInSync)[]> FollowersAsync() =>
        Task.WhenAll(store.LocalState.Members.All.Where(IsConnected).Select(DescribeAsync));

    private bool IsConnected(ClusterMember member) => member.Id != store.Node.Status.Self && store.Node.Peers.ConnectedSince(member.Id) is not null;

    private async Task<(bool IsVoter, bool IsInSync)> DescribeAsync(ClusterMember member)
    {
        var progress = await insight.FindProgressAsync(member.Id).ConfigureAwait(false);
        return (!member.IsLearner, progress?.State == ProgressState.Replicate);
    }

    private sealed record LeaderLink(ulong Term, MonotonicTime? ConnectedSince);
}
