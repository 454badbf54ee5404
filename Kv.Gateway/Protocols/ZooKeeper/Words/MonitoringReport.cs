using Kv.Actors.Adapters.ZooKeeper;
using Kv.Actors.Adapters.ZooKeeper.Connections;
using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Node;
using static Kv.Gateway.ZooKeeper.Words.ReportText;

namespace Kv.Gateway.ZooKeeper.Words;

/// <summary>The reply to <c>mntr</c>: those of ZooKeeper's values that a member measures too.</summary>
internal sealed class MonitoringReport(ZooKeeperAdapter adapter, MemberRole role, ServerStatistics statistics)
{
    private readonly MonotonicTime _started = adapter.Services.Now;
    private readonly TreeSize _treeSize = new(adapter.Services.Store.Clock);

    private KvNode Node => adapter.Services.Store.Node;

    private ConnectionMetrics Metrics => adapter.Services.Metrics;

    public async Task<IEnumerable<string>> LinesAsync()
    {
        var mode = role.Mode;
        var ofRole = mode switch
        {
            MemberRole.Leader => await OfLeaderAsync().ConfigureAwait(false),
            MemberRole.Follower => await OfFollowerAsync("following").ConfigureAwait(false),
            MemberRole.Observer => await OfFollowerAsync("observing").ConfigureAwait(false),
            _ => [],
        };
        return
        [
            Value("version", EnvironmentReport.Version),       // some exporters skip the first line
            Value("server_state", mode),
            .. ofRole,
            .. OfClients(),
            .. OfTree(),
            .. OfProcess(),
            .. OfDurations("readlatency", Metrics.Reads),
            .. OfDurations("updatelatency", Metrics.Writes),
            .. OfDurations("fsynctime", Node.Metrics.WalFsyncDuration),
            .. OfDurations("snapshottime", Node.Metrics.CheckpointDuration),
        ];
    }

    private static string Value(string name, object value) => Line($"zk_{name}\t{value}");

    private static string[] OfSizes(string name, Extremes sizes) =>
        [Value($"last_{name}", sizes.Last), Value($"min_{name}", sizes.Min), Value($"max_{name}", sizes.Max)];

    private static string[] OfDurations(string name, Histogram seconds) =>
    [
        Value($"avg_{name}", MeanMilliseconds(seconds.Sum, seconds.Count)),
        Value($"cnt_{name}", seconds.Count),
        Value($"sum_{name}", (long)(1000 * seconds.Sum)),
    ];

    private async Task<string[]> OfFollowerAsync(string state)
    {
        var hasCaughtUp = await role.HasCaughtUpAsync().ConfigureAwait(false);
        return OfMember(hasCaughtUp ? $"{state} - broadcast" : $"{state} - synchronization");
    }

    private async Task<string[]> OfLeaderAsync()
    {
        var followers = await role.FollowersAsync().ConfigureAwait(false);
        var isEstablished = adapter.Services.Store.LocalState.AppliedTerm == Node.Status.Raft.Term;
        return
        [
            .. OfMember(isEstablished ? "leading - broadcast" : "leading - synchronization"),
            Value("learners", followers.Length),               // ZooKeeper's word for all servers that follow the leader
            Value("followers", followers.Count(static follower => follower.IsVoter)),
            Value("synced_followers", followers.Count(static follower => follower is { IsVoter: true, IsInSync: true })),
            Value("synced_non_voting_followers", followers.Count(static follower => follower is { IsVoter: false, IsInSync: true })),
            Value("synced_observers", 0),                      // no member serves ZooKeeper's clients without a vote
            Value("pending_syncs", (long)Metrics.PendingSyncs.Value),
            Value("leader_uptime", MillisecondsSince(Node.Status.LeaderSince)),
            .. OfSizes("proposal_size", statistics.ProposalBytes),
        ];
    }

    private string[] OfMember(string peerState) =>
    [
        Value("peer_state", peerState),
        Value("quorum_size", adapter.Services.Store.LocalState.Members.All.Count(static member => !member.IsLearner)),
        Value("looking_count", Node.Status.LeaderChanges),
    ];

    private string[] OfClients()
    {
        var connections = adapter.Services.Dispatcher.Connections();
        return
        [
            Value("avg_latency", statistics.MeanLatency()),
            Value("max_latency", Milliseconds(Metrics.LatencyTicks.Max)),
            Value("min_latency", Milliseconds(Metrics.LatencyTicks.Min)),
            Value("packets_received", statistics.Received),
            Value("packets_sent", statistics.Sent),
            Value("num_alive_connections", connections.Length),
            Value("outstanding_requests", connections.Sum(static connection => connection.Outstanding)),
            Value("connection_request_count", Metrics.Connects.Value),
            Value("connection_drop_count", Metrics.Dropped.Value),
            Value("auth_failed_count", Metrics.FailedLogins.Value),
            Value("bytes_received_count", Metrics.ReceivedBytes.Value),
            Value("response_bytes", Metrics.ReplyBytes.Value),
            Value("watch_bytes", Metrics.NotificationBytes.Value),
            .. OfSizes("client_response_size", Metrics.ReplySizes),
        ];
    }

    private string[] OfTree()
    {
        var tree = adapter.Tree;
        return
        [
            Value("znode_count", tree.NodeCount),
            Value("watch_count", adapter.Services.Dispatcher.Watches.Count),
            Value("ephemerals_count", tree.CountEphemerals()),
            Value("global_sessions", tree.SessionCount),
            Value("local_sessions", 0),                        // every session is replicated
            Value("approximate_data_size", _treeSize.BytesOf(tree)),
        ];
    }

    private IEnumerable<string> OfProcess()
    {
        yield return Value("uptime", MillisecondsSince(_started));
        var openFiles = MetricsProcess.OpenFiles();
        if (!double.IsNaN(openFiles))
        {
            yield return Value("open_file_descriptor_count", (long)openFiles);
            yield return Value("max_file_descriptor_count", long.CreateSaturating(MetricsProcess.FileLimit()));
        }
    }

    private long MillisecondsSince(MonotonicTime time) => Milliseconds(adapter.Services.Now.Since(time).Ticks);
}
