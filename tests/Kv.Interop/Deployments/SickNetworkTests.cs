using System.Net;
using Kv.Interop.ClusterStatus;
using Kv.Load.Latency;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.Deployments;

/// <summary>Causes faults between members that all look like a timeout, or like a member that is down.</summary>
[SystemTier(Suite.Operations)]
public sealed class SickNetworkTests
{
    [InteropFact("network-namespaces", "etcdctl")]
    public async Task A_path_that_drops_large_packets_is_named()
    {
        await using var cluster = await HostCluster.CreateAsync();
        await cluster.StartAllAsync();
        await cluster.AssertReplicatesAsync(from: 1, to: 3);
        foreach (var host in (int[])[1, 2, 3])
        {
            await cluster.Network.RunAsync(host, "ip link set eth0 gso_max_segs 1");       // the bridge would pass a batch of packets whole
        }

        await cluster.Network.RunAsync(0, "ip link set port3 mtu 1300");

        var shell = cluster.ShellFor(1);
        Assert.Contains("MTU", await shell.FindingAsync("peer-lost", $"m1 to m3 at {cluster.PeerUrlOf(3)}: small packets pass"), StringComparison.Ordinal);
        await cluster.Network.RunAsync(3, "ip link set eth0 mtu 1300");
        await shell.GoneAsync("peer-lost");
    }

    [InteropFact("etcdctl")]
    public async Task Round_trips_that_are_too_long_for_the_election_timeout_are_named()
    {
        static IPEndPoint At(int port) => new(IPAddress.Loopback, port);
        await using var cluster = new ProcessCluster(3, configure: static member => member.PeerProxyPort = FreePorts.Next());
        using var proxy = new DelayProxy(cluster.Select(static member => (At(member.PeerProxyPort!.Value), At(member.PeerPort))));
        proxy.Delay = TimeSpan.FromMilliseconds(75);

        await cluster.LaunchAsync();

        await new OperatorShell(cluster[0]).FindingAsync("link-slow", "--election-timeout");
    }

    [InteropFact("network-namespaces", "etcdctl")]
    public async Task A_link_that_fails_at_times_is_told_from_a_paused_process()
    {
        await using var cluster = await HostCluster.CreateAsync();
        await cluster.StartAllAsync();
        await cluster.AssertReplicatesAsync(from: 1, to: 3);

        var network = cluster.Network;
        await SilenceTwiceAsync(() => network.RunAsync(0, "ip link set port3 nomaster"), () => network.RunAsync(0, "ip link set port3 master hub"));
        await cluster.ShellFor(1).FindingAsync("member-flaps", "m3 fell silent");

        await SilenceTwiceAsync(() => Task.Run(cluster[3].Pause), () => Task.Run(cluster[3].Resume));
        await cluster.ShellFor(1).FindingAsync("member-flaps", "Its process was paused too");

        async Task SilenceTwiceAsync(Func<Task> silence, Func<Task> repair)
        {
            for (var time = 0; time < 2; time++)
            {
                await silence();
                await cluster.ShellFor(1).FindingAsync("member-down", "m3 cannot be reached");
                await repair();
                await cluster.ShellFor(1).GoneAsync("member-down");
                await cluster.AssertReplicatesAsync(from: 3, to: 2);
            }
        }
    }

    [InteropFact("network-namespaces", "etcdctl")]
    public async Task A_listener_and_a_peer_url_with_different_schemes_are_named()
    {
        await using var cluster = await HostCluster.CreateAsync();
        await cluster.StartAllAsync(static _ => ["--peer-auto-tls"]);
        await cluster.AssertReplicatesAsync(from: 1, to: 3);
        var shell = cluster.ShellFor(1);

        await cluster.StartAsync(3, ["--peer-auto-tls", "--listen-peer-urls=https://0.0.0.0:2380"]);
        await shell.FindingAsync("peer-lost", "m1 to m3 at http://192.0.2.3:2380: the port serves only https");

        await shell.DoAsync("etcdctl member update $(etcdctl member list | grep ' m3,' | cut -d, -f1) --peer-urls=https://192.0.2.3:2380");
        await shell.GoneAsync("peer-lost");

        await cluster.StartAsync(3, ["--peer-auto-tls"]);
        await shell.FindingAsync("peer-lost", "m1 to m3 at https://192.0.2.3:2380: the port serves only http.");
    }

    [InteropFact("network-namespaces", "etcdctl", "dnsmasq")]
    public async Task A_name_server_that_does_not_answer_is_named()
    {
        await using var cluster = await HostCluster.CreateAsync();
        var records = Enumerable.Range(1, 3).Select(static host => $"--address=/m{host}.peers.test/192.0.2.{host}");
        await using var dns = cluster.StartNameServer(HostCluster.OperatorHost, records);
        cluster.PeerUrlOf = static host => $"http://m{host}.peers.test:2380";
        await cluster.StartAllAsync(launcher: await cluster.UseNameServerAsync($"192.0.2.{HostCluster.OperatorHost}"));
        await cluster.AssertReplicatesAsync(from: 1, to: 3);

        await cluster.Network.RunAsync(HostCluster.OperatorHost, "ip rule add ipproto udp sport 53 blackhole");

        Assert.Contains("resolver", await cluster.ShellFor(1).FindingAsync("peer-lost", "lookup m2.peers.test"), StringComparison.Ordinal);
    }

    [InteropFact("network-namespaces", "etcdctl")]
    public async Task A_member_that_was_bootstrapped_again_as_its_own_cluster_is_named_on_both_sides()
    {
        await using var cluster = await HostCluster.CreateAsync();
        await cluster.StartAllAsync();
        await cluster.AssertReplicatesAsync(from: 1, to: 3);
        await cluster[3].TerminateAsync();
        Directory.Delete(cluster[3].DataDir, recursive: true);

        await cluster.StartAsync(3, [$"--initial-cluster=m3={cluster.PeerUrlOf(3)}"]);

        Assert.Contains("--save-snapshot", await cluster.ShellFor(1).FindingAsync("member-down", "FAILURE"), StringComparison.Ordinal);
        await cluster.ShellFor(3).FindingAsync("other-cluster", "Another cluster calls the peer URL of m3");
    }
}
