using System.Net;
using Kv.Load.Servers;
using Kv.Testing.Processes;

namespace Kv.Load.Latency;

/// <summary>Three members on loopback whose syncs and peer connections are delayed. The delays can change while the members run.</summary>
internal sealed class DelayedCluster : IDisposable
{
    private const int Members = 3;
    private readonly List<SlowSyncs> _syncs = [];
    private readonly DelayProxy _proxy;
    private readonly ServerCluster _cluster;

    /// <summary>Starts the members without delays, on empty folders below <paramref name="root"/>.</summary>
    public DelayedCluster(ServerKind kind, string root)
    {
        var folder = Directory.CreateDirectory(Path.Combine(root, $"kv-load-{Guid.NewGuid():N}")).FullName;
        var members = new ProcessCluster(Members, folder: folder, configure: member =>
        {
            member.Syncs = new SlowSyncs(TimeSpan.Zero);
            member.PeerProxyPort = FreePorts.Next();
            _syncs.Add(member.Syncs);
        });
        _proxy = new DelayProxy(members.Select(static member => (Loopback(member.PeerProxyPort!.Value), Loopback(member.PeerPort))));
        _cluster = new ServerCluster(kind, folder, members);
    }

    /// <summary>The name in the table.</summary>
    public string Name => _cluster.Name;

    /// <summary>The members, the leader first, as of <see cref="FindLeaderAsync"/>.</summary>
    public IReadOnlyList<ServerProcess> Processes => _cluster.Members;

    /// <summary>The CPU time of all members so far, in seconds.</summary>
    public double CpuSeconds => _cluster.CpuSeconds();

    /// <summary>The syncs of all members so far.</summary>
    public long Syncs => _syncs.Sum(static syncs => syncs.Count);

    /// <summary>Waits until every member has accepted a put, and returns the leader.</summary>
    public async Task<ServerProcess> FindLeaderAsync()
    {
        await _cluster.WaitReadyAsync();
        return _cluster.Members[0];
    }

    /// <summary>Sets the delays. The leader is the member that <see cref="FindLeaderAsync"/> returned last.</summary>
    public void Use(Conditions conditions)
    {
        _proxy.Delay = TimeSpan.FromMilliseconds(conditions.RoundTripMs / 2);
        foreach (var syncs in _syncs)
        {
            var isLeader = syncs == _cluster.Members[0].Server.Syncs;
            syncs.Delay = TimeSpan.FromMilliseconds(isLeader ? conditions.LeaderSyncMs ?? conditions.SyncMs : conditions.SyncMs);
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _cluster.Dispose();
        _proxy.Dispose();
    }

    private static IPEndPoint Loopback(int port) => new(IPAddress.Loopback, port);
}
