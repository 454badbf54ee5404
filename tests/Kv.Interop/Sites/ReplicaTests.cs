using Kv.Interop.Tenants;
using Kv.Interop.ZooKeeper;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.Sites;

[SystemTier(Suite.Operations)]
public sealed class ReplicaTests
{
    private const string Ready = "curl -s -o /dev/null -w '%{http_code}' $ETCDCTL_ENDPOINTS/readyz";

    [InteropFact("etcdctl", "curl")]
    public async Task A_replica_serves_all_protocols_and_only_its_own_data_when_it_is_cut_off()
    {
        await using var cluster = new SiteCluster("1112");
        var (consul, zooKeeper) = ($"http://127.0.0.1:{FreePorts.Next()}", FreePorts.Next());
        await cluster.StartVotersAsync(static _ => []);
        await cluster.AddAsync(
            'a', 'd', "--replica", "--enable-consul", $"--listen-consul-urls={consul}",
            "--enable-zookeeper", $"--listen-zookeeper-urls=http://127.0.0.1:{zooKeeper}");

        var script = "etcdctl put k v && etcdctl lock mutex echo locked && etcdctl lease keep-alive --once $(etcdctl lease grant 60 | cut -d' ' -f2)";
        Assert.Matches(@"^OK\nlocked\nlease \w+ keepalived", await cluster.DoAsync('d', script));
        Assert.Equal("truevalue", await cluster.DoAsync('d', $"curl -fsS -XPUT -d value {consul}/v1/kv/c && curl -fsS '{consul}/v1/kv/c?consistent&raw'"));
        using var session = await TreeSession.OpenAsync(zooKeeper);
        Assert.Equal([0], await session.CallAsync(TreeSession.Create("/node", bytes: 100)));
        await session.AssertIntactAsync("/node");
        Assert.Contains("Mode: observer", await WireConnection.AskAsync(zooKeeper, "srvr", timeoutSeconds: 30), StringComparison.Ordinal);
        Assert.Equal("200", await cluster.DoAsync('d', Ready));
        Assert.Equal("replica", $"{(await cluster.StatusAsync('a'))["d"]["state"]}");

        using var watch = new OpenCall(cluster['d'].Endpoint, "/etcdserverpb.Watch/Watch", ("hasleader", "true"));
        await watch.SendAsync([0x0a, 0x03, 0x0a, 0x01, (byte)'k']);
        Assert.NotNull(await watch.NextAsync());
        using (cluster.CutSites())
        {
            await cluster.DoAsync('a', "etcdctl put k newer");
            Assert.Null(await watch.NextAsync());
            Assert.Equal("14 etcdserver: no leader", await watch.StatusAsync());
            Assert.Equal("503", await cluster.DoAsync('d', Ready));
            Assert.Equal("v\n", await cluster.DoAsync('d', "etcdctl get k --consistency=s --print-value-only"));
            await cluster.ShellFor("d").FindingAsync("replica-behind", "It has no leader");

            await cluster.StartAsync('d', "--replica");
            Assert.Equal("v\n", await cluster.DoAsync('d', "etcdctl get k --consistency=s --print-value-only"));
            Assert.InRange(await cluster.MetricAsync('d', "kvactors_replica_lag_seconds"), 10, 3600);
            Assert.InRange((double)(await cluster.StatusAsync('d'))["d"]["lagSeconds"]!, 10, 3600);
        }

        Assert.Equal("newer\n", await cluster.RepeatAsync('d', "etcdctl get k --print-value-only"));
        await cluster.ShellFor("d").GoneAsync("replica-behind");
    }

    [InteropFact("etcdctl")]
    public async Task With_a_cluster_size_replicas_join_by_themselves_and_an_absent_one_blocks_no_repair()
    {
        await using var cluster = new SiteCluster("11122");
        string[] flags = ["--manage-members", "--cluster-size=3"];
        await cluster.StartVotersAsync(_ => flags);
        await Task.WhenAll("de".Select(name => cluster.StartAsync(name, [.. flags, "--replica"])));
        await cluster.DoAsync('e', "etcdctl put k v");
        await cluster['e'].KillAsync();

        foreach (var name in "cd")
        {
            await cluster[name].KillAsync();
            Directory.Delete(cluster[name].DataDir, recursive: true);
            await cluster[name].LaunchAsync();
        }

        await cluster['c'].LogHasAsync("this member has caught up, and votes");
        Assert.Equal("v\n", await cluster.RepeatAsync('d', "etcdctl get k --print-value-only"));
        var members = await cluster.StatusAsync('d');
        Assert.Equal(["a", "b", "c", "d", "e"], members.Keys);
        Assert.Equal(["d", "e"], members.Where(static row => (bool)row.Value["replica"]!).Select(static row => row.Key));
    }
}
