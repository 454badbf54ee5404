using Kv.Actors.Adapters.ZooKeeper.Connections;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Gateway.Config;
using static Kv.Gateway.ZooKeeper.Words.ReportText;

namespace Kv.Gateway.ZooKeeper.Words;

/// <summary>The replies to <c>conf</c> and <c>dirs</c>.</summary>
internal sealed class ConfigurationReport(ConnectionServices services, ZooKeeperOptions options)
{
    private static readonly EnumerationOptions _withoutLinks = new() { RecurseSubdirectories = true, AttributesToSkip = FileAttributes.ReparsePoint };

    private readonly string _dataDir = Path.GetFullPath(Path.Combine(services.Store.Node.Settings.DataDir, "member"));
    private readonly string _logDir = Path.GetFullPath(services.Store.Node.Settings.WalDir);

    public IEnumerable<string> DirectorySizes() => [Line($"datadir_size: {SizeOf(_dataDir)}"), Line($"logdir_size: {SizeOf(_logDir)}")];

    public IEnumerable<string> Lines() =>
    [
        Line($"clientPort={PortOf(isTls: false)}"),
        Line($"secureClientPort={PortOf(isTls: true)}"),
        Line($"dataDir={Printable(_dataDir)}"),
        Line($"dataDirSize={SizeOf(_dataDir)}"),
        Line($"dataLogDir={Printable(_logDir)}"),
        Line($"dataLogSize={SizeOf(_logDir)}"),
        Line($"tickTime={Milliseconds(services.Settings.MinSessionTimeout.Ticks) / 2}"),
        Line($"maxClientCnxns={services.Settings.MaxConnectionsPerAddress}"),
        Line($"minSessionTimeout={Milliseconds(services.Settings.MinSessionTimeout.Ticks)}"),
        Line($"maxSessionTimeout={Milliseconds(services.Settings.MaxSessionTimeout.Ticks)}"),
        Line($"serverId={ServerIdOf(services.Store.Node.Status.Self)}"),
        .. Members(),
    ];

    /// <summary>Tools parse the id as a signed number.</summary>
    private static ulong ServerIdOf(NodeId member) => member.Value & long.MaxValue;

    /// <summary>Adds up the files in a directory. <c>Exists</c> caches the length, so a file may be deleted at any time.</summary>
    private static long SizeOf(string directory) =>
        new DirectoryInfo(directory).EnumerateFiles("*", _withoutLinks).Where(static file => file.Exists).Sum(static file => file.Length);

    private static KvUrl PeerUrlOf(ClusterMember member) =>
        member.PeerUrls is [var first, ..] && KvUrl.TryParse(first, out var url) is null ? url : new KvUrl("http", "", 0);

    private int PortOf(bool isTls) => options.ListenUrls.FirstOrDefault(url => url.IsTls == isTls && !url.IsUnix)?.Port ?? -1;

    /// <summary>The peer port carries both the log and the elections. A member does not know the ZooKeeper ports of the others.</summary>
    private IEnumerable<string> Members()
    {
        var members = services.Store.LocalState.Members;
        if (members.Count == 1 || members.Find(services.Store.Node.Status.Self) is not { } self)
        {
            yield break;
        }

        yield return Line($"electionPort={PeerUrlOf(self).Port}");
        yield return Line($"quorumPort={PeerUrlOf(self).Port}");
        yield return Line($"peerType={(self.IsLearner ? 1 : 0)}");
        yield return "membership: \n";
        foreach (var member in members.All)
        {
            var url = PeerUrlOf(member);
            var role = member.IsLearner ? "observer" : "participant";
            yield return Line($"server.{ServerIdOf(member.Id)}={Printable(url.HostPort)}:{url.Port}:{role}");
        }

        yield return "version=0";                              // as in a ZooKeeper without reconfig, and without a line break
    }
}
