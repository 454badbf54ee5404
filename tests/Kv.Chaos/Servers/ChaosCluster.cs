using System.Globalization;
using Kv.Testing.Network;
using Kv.Testing.Processes;

namespace Kv.Chaos.Servers;

/// <summary>Three members on loopback, with the certificates, disks and proxies that the faults of a run need.</summary>
internal sealed class ChaosCluster : IAsyncDisposable
{
    /// <summary>A tick is a tenth of this, as in etcd's defaults.</summary>
    public static readonly TimeSpan ElectionTimeout = TimeSpan.FromSeconds(1);

    private const int SmallDiskMegabytes = 512;                // logs are preallocated in files of 64 MiB

    private ChaosCluster(ProcessCluster members, PeerCertificates? certificates)
    {
        Members = members;
        Certificates = certificates;
    }

    /// <summary>All members.</summary>
    public ProcessCluster Members { get; }

    /// <summary>The links between the members.</summary>
    public LinkTable Links => Members.Links;

    /// <summary>The members' certificates; none if the peers use plain text.</summary>
    public PeerCertificates? Certificates { get; }

    /// <summary>The member whose disk is small enough to be filled, and that disk; none if the run fills no disk.</summary>
    public (KvServer Member, SmallDisk Disk)? Fillable => Members[^1].Disk is { } disk ? (Members[^1], disk) : null;

    /// <summary>Starts three members of one kind, without waiting for them.</summary>
    /// <param name="kind">Whose.</param>
    /// <param name="proxies">Whether peers connect through proxies. Without proxies, links between members cannot be cut.</param>
    /// <param name="smallDisk">Whether the last member's data goes on a small disk of its own, if one can be mounted.</param>
    /// <param name="peerTls">Whether peers use mutual TLS.</param>
    /// <param name="slowSyncs">Whether syncs can be delayed, with <see cref="DelaySyncs"/>.</param>
    /// <param name="build">Path of another build's Kv.Gateway.dll or native program. Defaults to this build.</param>
    /// <param name="flags">More flags for each.</param>
    public static async Task<ChaosCluster> StartAsync(
        ServerKind kind, bool proxies, bool smallDisk, bool peerTls, bool slowSyncs, string? build, params string[] flags)
    {
        var members = new ProcessCluster(3, proxies, member =>
        {
            member.Build = kind == ServerKind.Etcd ? KvServer.Etcd : build;
            member.PeerScheme = peerTls ? "https" : "http";
            member.Syncs = slowSyncs ? new SlowSyncs(TimeSpan.Zero) : null;
        });
        var certificates = peerTls ? new PeerCertificates(Path.Combine(members[0].Scratch, "certificates"), members.Select(static m => m.Name)) : null;
        var cluster = new ChaosCluster(members, certificates);
        try
        {
            if (smallDisk && SmallDisk.Obstacle() is null)
            {
                var mountPoint = Directory.CreateDirectory(Path.Combine(members[^1].Scratch, "small"));
                members[^1].Disk = await SmallDisk.MountAsync(mountPoint.FullName, SmallDiskMegabytes);
            }

            string[] timing =
            [
                string.Create(CultureInfo.InvariantCulture, $"--heartbeat-interval={ElectionTimeout.TotalMilliseconds / 10}"),
                string.Create(CultureInfo.InvariantCulture, $"--election-timeout={ElectionTimeout.TotalMilliseconds}"),
            ];
            foreach (var member in members)
            {
                member.UseFlags(["--initial-cluster-token=chaos", .. timing, .. certificates?.FlagsOf(member.Name) ?? [], .. flags]);
            }

            members.Revive();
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

    /// <summary>Saves the members' logs.</summary>
    public void KeepLogs(string folder)
    {
        Directory.CreateDirectory(folder);
        foreach (var member in Members)
        {
            File.WriteAllText(Path.Combine(folder, $"{member.Name}.log"), member.Log);
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await Members.DisposeAsync();
        Certificates?.Dispose();
    }
}
