using System.Globalization;
using Kv.Chaos.Network;
using Kv.Testing.Processes;

namespace Kv.Chaos.Servers;

/// <summary>Three members on loopback, each with a proxy for its peers.</summary>
internal sealed class ChaosCluster : IAsyncDisposable
{
    /// <summary>A tick is a tenth of this, as in etcd's defaults.</summary>
    public static readonly TimeSpan ElectionTimeout = TimeSpan.FromSeconds(1);

    private const int SmallDiskMegabytes = 512;                // logs are preallocated in files of 64 MiB
    private readonly string _folder;
    private readonly List<PeerProxy> _proxies = [];
    private readonly SmallDisk? _smallDisk;

    private ChaosCluster(string folder, SmallDisk? smallDisk, PeerCertificates? certificates, IReadOnlyList<MemberProcess> members, LinkTable links) =>
        (_folder, _smallDisk, Certificates, Members, Links) = (folder, smallDisk, certificates, members, links);

    /// <summary>All members.</summary>
    public IReadOnlyList<MemberProcess> Members { get; }

    /// <summary>The links between the members.</summary>
    public LinkTable Links { get; }

    /// <summary>The members' certificates; none if the peers use plain text.</summary>
    public PeerCertificates? Certificates { get; }

    /// <summary>The member whose disk is small enough to be filled, and that disk; none where no disk can be mounted.</summary>
    public (MemberProcess Member, SmallDisk Disk)? Fillable => _smallDisk is { } disk ? (Members[^1], disk) : null;

    /// <summary>Starts three members of one kind in a new folder.</summary>
    /// <param name="kind">Whose.</param>
    /// <param name="proxies">Whether peers connect through proxies. Without proxies, links between members cannot be cut.</param>
    /// <param name="smallDisk">Whether the last member's data goes on a small disk of its own, if one can be mounted.</param>
    /// <param name="peerTls">Whether peers use mutual TLS.</param>
    /// <param name="slowSyncs">Whether syncs can be delayed, with <see cref="DelaySyncs"/>.</param>
    /// <param name="build">Which build, as in <see cref="ServerKinds.Start"/>.</param>
    /// <param name="flags">More flags for each.</param>
    public static async Task<ChaosCluster> StartAsync(
        ServerKind kind, bool proxies, bool smallDisk, bool peerTls, bool slowSyncs, string? build, params string[] flags)
    {
        var folder = Directory.CreateTempSubdirectory("kv-chaos-").FullName;
        string[] names = ["m1", "m2", "m3"];
        var ports = names.ToDictionary(static n => n, _ => (Client: FreePorts.Next(), Peer: FreePorts.Next(), Proxy: FreePorts.Next()));
        var scheme = peerTls ? "https" : "http";
        string PeerUrl(string name) => $"{scheme}://127.0.0.1:{(proxies ? ports[name].Proxy : ports[name].Peer)}";
        var initial = string.Join(',', names.Select(n => $"{n}={PeerUrl(n)}"));
        var disk = smallDisk && SmallDisk.Obstacle() is null
            ? await SmallDisk.MountAsync(Directory.CreateDirectory(Path.Combine(folder, "small")).FullName, SmallDiskMegabytes)
            : null;
        var certificates = peerTls ? new PeerCertificates(Path.Combine(folder, "certificates"), names) : null;
        SmallDisk? DiskOf(string name) => name == names[^1] ? disk : null;
        MemberProcess[] members =
        [
            .. names.Select(name => new MemberProcess(name, [.. DiskOf(name)?.Launcher ?? [], .. kind.Start(build)],
            [
                $"--name={name}", $"--data-dir={Path.Combine(DiskOf(name)?.Folder ?? folder, name)}",
                $"--listen-client-urls=http://127.0.0.1:{ports[name].Client}", $"--advertise-client-urls=http://127.0.0.1:{ports[name].Client}",
                $"--listen-peer-urls={scheme}://127.0.0.1:{ports[name].Peer}", $"--initial-advertise-peer-urls={PeerUrl(name)}",
                $"--initial-cluster={initial}", "--initial-cluster-token=chaos", "--initial-cluster-state=new",
                $"--heartbeat-interval={(ElectionTimeout.TotalMilliseconds / 10).ToString(CultureInfo.InvariantCulture)}",
                $"--election-timeout={ElectionTimeout.TotalMilliseconds.ToString(CultureInfo.InvariantCulture)}",
                .. certificates?.FlagsOf(name) ?? [], .. flags,
            ])
            {
                ClientUrl = $"http://127.0.0.1:{ports[name].Client}",
                PeerPort = ports[name].Peer,
                DataFolder = Path.Combine(DiskOf(name)?.FolderFromOutside ?? folder, name),
                LogFile = Path.Combine(folder, name + ".log"),
                Syncs = slowSyncs ? new SlowSyncs(TimeSpan.Zero) : null,
            }),
        ];
        var cluster = new ChaosCluster(folder, disk, certificates, members, new LinkTable(names));
        try
        {
            foreach (var member in proxies ? members : [])
            {
                cluster._proxies.Add(new PeerProxy(member.Name, ports[member.Name].Proxy, member.PeerPort, cluster.Links, cluster.WhoDialled));
            }

            await Task.WhenAll(members.Select(static m => m.StartAsync()));
            return cluster;
        }
        catch
        {
            await cluster.DisposeAsync();
            throw;
        }
    }

    /// <summary>Gives one member's syncs a delay of 2 ms, another's 20 ms, and the third's a delay in between. The seed decides which gets which.</summary>
    /// <returns>The delays, for the log.</returns>
    public string DelaySyncs(int seed)
    {
        const int FastestMs = 2, SlowestMs = 20;
        var random = new Random(seed);
        int[] delays = [FastestMs, random.Next(FastestMs + 1, SlowestMs), SlowestMs];
        random.Shuffle(delays);
        foreach (var (member, delay) in Members.Zip(delays))
        {
            (member.Syncs ?? throw new InvalidOperationException("the cluster was started without slow syncs")).Delay = TimeSpan.FromMilliseconds(delay);
        }

        return string.Join(", ", Members.Zip(delays, static (member, delay) => $"{member.Name} {delay} ms"));
    }

    /// <summary>Starts stopped members and resumes paused members. Links heal when the faults that cut them end.</summary>
    public async Task ReviveAsync()
    {
        foreach (var member in Members)
        {
            member.Resume();
            await member.StartAsync();
        }
    }

    /// <summary>The ends of all logs, for a failure message.</summary>
    public string LogTails(int lines) => string.Join('\n', Members.Select(m => $"--- last lines of {m.Name}\n{m.LogTail(lines)}"));

    /// <summary>Copies the logs before the folder is deleted.</summary>
    public void KeepLogs(string folder)
    {
        Directory.CreateDirectory(folder);
        foreach (var member in Members.Where(static m => File.Exists(m.LogFile)))
        {
            File.Copy(member.LogFile, Path.Combine(folder, Path.GetFileName(member.LogFile)), overwrite: true);
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        foreach (var member in Members)
        {
            await member.DisposeAsync();
        }

        foreach (var proxy in _proxies)
        {
            await proxy.DisposeAsync();
        }

        if (_smallDisk is not null)
        {
            await _smallDisk.DisposeAsync();
        }

        Certificates?.Dispose();
        Directory.Delete(_folder, recursive: true);
    }

    private string? WhoDialled(int fromPort, int toPort)
    {
        var owner = SocketOwner.Find(fromPort, toPort, Members.Select(static m => m.ProcessId));
        return owner == 0 ? null : Members.FirstOrDefault(m => m.ProcessId == owner)?.Name;
    }
}
