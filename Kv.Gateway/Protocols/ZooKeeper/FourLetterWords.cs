using System.Globalization;
using System.Runtime.InteropServices;
using Kv.Actors.Adapters.ZooKeeper;
using Kv.Actors.Node;
using Kv.Actors.Replication;
using Kv.Actors.Settings;
using Kv.Gateway.Config;

namespace Kv.Gateway.ZooKeeper;

/// <summary>Answers the four-letter words that monitoring tools send in place of a connect request, in ZooKeeper's formats.</summary>
internal sealed class FourLetterWords(ZooKeeperAdapter adapter, ZooKeeperOptions options)
{
    private const string NotServing = "This ZooKeeper instance is not currently serving requests\n";

    /// <summary>ZooKeeper's other words. They get the reply of a word that is not enabled.</summary>
    private static readonly string[] _unsupported = ["crst", "dirs", "dump", "gtmk", "hash", "srst", "stmk", "wchc", "wchp"];

    /// <summary>Clients choose features by the three numbers. Tools expect a build date after them.</summary>
    private static readonly string _version = $"3.9.0-kvactors-{HelpFormatter.OwnVersion.Split('+')[0]}, built on 1970-01-01 00:00 UTC";

    private readonly long _started = adapter.Services.Store.Clock.GetTimestamp();

    private KvNode Node => adapter.Services.Store.Node;

    private bool IsServing => Node is { HasCurrentData: true, Status.Raft: { HasLeader: true } raft } && LearnerRule.Allows(raft, CallKind.ZooKeeper);

    private string Mode => Node.Status.Raft.IsSoleVoter ? "standalone" : Node.Status.Raft.IsLeader ? "leader" : "follower";

    /// <summary>Returns the reply; null if the text is not one of ZooKeeper's words.</summary>
    public string? Answer(string word) => word switch
    {
        _ when !adapter.Services.Settings.Words.Contains(word) => ZooKeeperSettings.KnownWords.Contains(word) || _unsupported.Contains(word)
            ? $"{word} is not executed because it is not in the whitelist.\n"
            : null,
        "ruok" => "imok",
        "envi" => Lines(
            "Environment:", $"zookeeper.version={_version}", $"host.name={Environment.MachineName}", $"os.name={RuntimeInformation.OSDescription}"),
        "isro" => IsServing ? "rw" : "null",
        _ when !IsServing => NotServing,
        "srvr" => Lines($"Zookeeper version: {_version}") + Summary(),
        "stat" => Lines($"Zookeeper version: {_version}", "Clients:") + Clients(withSessions: false) + Summary(),
        "cons" => Clients(withSessions: true),
        "mntr" => Monitoring(),
        "conf" => Configuration(),
        _ => Watches(),
    };

    private static string Lines(params IEnumerable<string> lines) => string.Concat(lines.Select(static line => line + "\n"));

    private static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    private string Summary()
    {
        var (metrics, connections, tree) = (adapter.Services.Metrics, adapter.Services.Dispatcher.Connections(), adapter.Tree);
        var (min, mean, max) = metrics.Latency;
        return Lines(
            Text($"Latency min/avg/max: {(long)min.TotalMilliseconds}/{mean.TotalMilliseconds:0.0###}/{(long)max.TotalMilliseconds}"),
            Text($"Received: {metrics.Requests}"),
            Text($"Sent: {metrics.Requests + metrics.Notifications.Value}"),
            Text($"Connections: {connections.Length}"),
            Text($"Outstanding: {connections.Sum(static connection => connection.Queued)}"),
            Text($"Zxid: 0x{tree.Zxid:x}"),
            $"Mode: {Mode}",
            Text($"Node count: {tree.NodeCount}"));
    }

    private string Clients(bool withSessions) => Lines(adapter.Services.Dispatcher.Connections().Select(connection =>
    {
        var session = withSessions && connection.Session is { } open ? Text($",sid=0x{open.Id:x},to={open.TimeoutMilliseconds}") : "";
        return Text($" /{connection.Socket.Remote}[1](queued={connection.Queued},recved={connection.Received},sent={connection.Sent}{session})");
    }).Append(""));

    private string Monitoring()
    {
        var (metrics, connections, tree) = (adapter.Services.Metrics, adapter.Services.Dispatcher.Connections(), adapter.Tree);
        var (min, mean, max) = metrics.Latency;
        List<(string Name, object Value)> values =
        [
            ("version", _version),
            ("server_state", Mode),
            ("avg_latency", Text($"{mean.TotalMilliseconds:0.0###}")),
            ("max_latency", (long)max.TotalMilliseconds),
            ("min_latency", (long)min.TotalMilliseconds),
            ("packets_received", metrics.Requests),
            ("packets_sent", metrics.Requests + metrics.Notifications.Value),
            ("num_alive_connections", connections.Length),
            ("outstanding_requests", connections.Sum(static connection => connection.Queued)),
            ("znode_count", tree.NodeCount),
            ("watch_count", adapter.Services.Dispatcher.Watches.Count),
            ("ephemerals_count", tree.CountEphemerals()),
            ("global_sessions", tree.SessionCount),
            ("approximate_data_size", tree.Root.Kv.Stats.SizeBytes),
            ("uptime", (long)adapter.Services.Store.Clock.GetElapsedTime(_started).TotalMilliseconds),
        ];
        if (Mode == "leader")
        {
            var others = tree.Root.Members.All.Where(member => member.Id != Node.Status.Self && !member.IsLearner).ToList();
            var connected = others.Count(member => Node.Peers.ConnectedSince(member.Id) is not null);
            values.AddRange([("quorum_size", others.Count + 1), ("followers", connected), ("learners", connected), ("synced_followers", connected)]);
        }

        return Lines(values.Select(static value => Text($"zk_{value.Name}\t{value.Value}")));
    }

    private string Configuration()
    {
        var settings = adapter.Services.Settings;
        int PortOf(bool isTls) => options.ListenUrls.FirstOrDefault(url => url.IsTls == isTls && !url.IsUnix)?.Port ?? -1;
        return Lines(
            Text($"clientPort={PortOf(isTls: false)}"),
            Text($"secureClientPort={PortOf(isTls: true)}"),
            Text($"tickTime={(long)settings.MinSessionTimeout.TotalMilliseconds / 2}"),
            Text($"maxClientCnxns={settings.MaxConnectionsPerAddress}"),
            Text($"minSessionTimeout={(long)settings.MinSessionTimeout.TotalMilliseconds}"),
            Text($"maxSessionTimeout={(long)settings.MaxSessionTimeout.TotalMilliseconds}"),
            Text($"serverId={Node.Status.Self.Value & long.MaxValue}"));
    }

    private string Watches()
    {
        var watches = adapter.Services.Dispatcher.Watches;
        return Lines(Text($"{watches.WatcherCount} connections watching {watches.PathCount} paths"), Text($"Total watches:{watches.Count}"));
    }
}
