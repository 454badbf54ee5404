using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Interop.SmallMachines;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.ClusterStatus;

/// <summary>Repairs real members with the advice and the commands of <c>kvactors status</c>.</summary>
[SystemTier(Suite.Operations)]
public sealed partial class SickClusterTests
{
    [GeneratedRegex(@"--[a-z-]+=\w+")]
    private static partial Regex Flag { get; }

    [InteropFact("etcdctl", "curl")]
    public async Task History_that_fills_the_key_memory_is_traced_to_its_key()
    {
        await using var member = await StartAsync("kv.store.key-memory-bytes = 2MiB");
        using var client = new StoreClient(member);
        var shell = new OperatorShell(member);
        await client.PutAsync(keys: 1000, valueBytes: 100);
        await WriteHotKeysAsync(client, 6000);

        Assert.Contains("prefix \"jobs/\"", await shell.FindingAsync("key-memory-limit"), StringComparison.Ordinal);
        Assert.Contains(@"key ""jobs/\x1b[2J", await shell.FindingAsync("never-compacted"), StringComparison.Ordinal);
        await Eventually.ReturnsAsync(() => shell.DoAsync($"curl -s {member.Url}/metrics"), static page => page.Contains("id=\"key-memory-limit\""));
        await shell.RepairAsync("key-memory-limit");
        await shell.GoneAsync("never-compacted");

        await Assert.ThrowsAsync<RpcException>(() => WriteHotKeysAsync(client, 20_000));
        Assert.DoesNotContain("quota", await shell.FindingAsync("key-memory-alarm"), StringComparison.Ordinal);
        Assert.Equal(4, (await shell.RunAsync("kvactors status --command-timeout=1m")).ExitCode);
        await shell.RepairAsync("key-memory-alarm");
        await WriteHotKeysAsync(client, 1);
    }

    [InteropFact("etcdctl")]
    public async Task A_full_quota_is_compacted_and_a_client_that_leaks_is_named()
    {
        await using var member = await StartAsync("kv.store.quota-bytes = 2000000, kv.limits.max-watchers = 100");
        var shell = new OperatorShell(member);
        const string Put = "head -c 100000 /dev/zero | etcdctl put large";

        await shell.DoAsync($"for i in $(seq 16); do {Put}; done");
        Assert.Contains("key \"large\" (100 %)", await shell.FindingAsync("quota-limit"), StringComparison.Ordinal);
        await shell.RepairAsync("quota-limit");
        await shell.DoAsync($"while {Put}; do :; done");
        await shell.RepairAsync("quota-alarm");
        await shell.DoAsync(Put);

        // The values of deleted keys count, although a compaction has taken them out of the history.
        await shell.DoAsync($"for i in $(seq 15); do {Put}/$i; done");
        await shell.DoAsync((await shell.FindingAsync("quota-limit")).Split("$ ")[1]);
        await shell.DoAsync("etcdctl del --prefix large/");
        Assert.Contains("prefix \"large/\" (93 %)", await shell.FindingAsync("quota-limit"), StringComparison.Ordinal);
        await shell.RepairAsync("quota-limit");

        using (var client = new StoreClient(member, "127.0.0.9"))
        using (var watch = await client.WatchAsync())
        {
            await StoreClient.AddWatchersAsync(watch, 100);
            Assert.Contains("Largest user: 127.0.0.9", await shell.FindingAsync("watchers-limit"), StringComparison.Ordinal);
        }

        await shell.GoneAsync("watchers-limit");
    }

    [InteropFact("etcdctl")]
    public async Task A_tenant_that_is_full_locked_out_or_not_isolated_is_repaired()
    {
        await using var member = await KvServer.StartAsync("--bcrypt-cost=4");
        var shell = new OperatorShell(member);
        await shell.EnableAuthAsync();
        await shell.DoAsync("etcdctl user add b:b && kvactors tenant add b --prefix b/ --users b --quota 10kB && kvactors tenant add c --prefix c/");
        (string Damage, string Status, string Finding)[] problems =
        [
            ("head -c 20000 /dev/zero | etcdctl put b/large", "full", "tenant-quota-limit"),
            ("etcdctl role delete tenant:b", "locked out", "tenant-locked-out"),
            ("etcdctl auth disable", "not isolated", "tenant-not-isolated"),
        ];

        foreach (var (damage, status, finding) in problems)
        {
            await shell.DoAsync(damage);
            Assert.Contains(status, await shell.DoAsync("kvactors tenant list"), StringComparison.Ordinal);
            await shell.RepairAsync(finding);
            await shell.DoAsync("ETCDCTL_USER=b:b etcdctl put b/key value");
        }

        await shell.DoAsync("etcdctl user grant-role b root");
        Assert.Contains("can write the keys of other tenants", await shell.FindingAsync("tenant-not-isolated"), StringComparison.Ordinal);
    }

    [InteropFact("etcdctl", "curl", "slow-syncs")]
    public async Task A_member_with_other_settings_a_slow_disk_and_an_alarm_is_named()
    {
        using var syncs = new SlowSyncs(TimeSpan.Zero);
        await using var cluster = new ProcessCluster(3);
        var sick = cluster[2];
        sick.Syncs = syncs;
        sick.UseFlags("--quota-backend-bytes=9000000", "--max-request-bytes=99999", "--election-timeout=9000", "--auto-compaction-retention=1h");
        await cluster.LaunchAsync();
        var shell = new OperatorShell(cluster[0]);

        syncs.Delay = TimeSpan.FromMilliseconds(200);
        await Eventually.ReturnsAsync(() => shell.RunAsync("etcdctl put a b; kvactors status"), static run => run.Output.Contains("of c is slow: a sync"));
        syncs.Delay = TimeSpan.Zero;

        var advice = await shell.FindingAsync("settings-differ");
        sick.UseFlags([.. Flag.Matches(advice).Select(static flag => flag.Value)]);
        Assert.Equal(3, Flag.Count(advice));
        Assert.Contains("no --auto-compaction-retention (c: 3600s)", advice, StringComparison.Ordinal);
        await sick.TerminateAsync();
        await sick.LaunchAsync();
        await shell.GoneAsync("member-down");
        await shell.GoneAsync("settings-differ");
        await shell.GoneAsync("disk-slow");

        // A removal needs members that have been connected for five seconds, and the first check comes later than that.
        await Eventually.ReturnsAsync(() => shell.DoAsync($"curl -s {sick.Url}/metrics"), static page => page.Contains("kvactors_finding"));
        var id = JsonNode.Parse(await shell.DoAsync($"curl -s {sick.Url}/v3/maintenance/status -d '{{}}'"))!["header"]!["member_id"];
        await shell.DoAsync($$"""curl -sf {{sick.Url}}/v3/maintenance/alarm -d '{"action":"ACTIVATE","memberID":"{{id}}","alarm":"CORRUPT"}'""");
        sick.ExpectExit();
        await shell.RepairAsync("corrupt-alarm");
        await shell.FindingAsync("no-spare-voter");
    }

    [Fact]
    public async Task A_certificate_and_a_CA_that_expire_are_replaced_without_a_restart()
    {
        using var authority = new Certificates();
        var soon = DateTimeOffset.UtcNow.AddHours(47);
        var (cert, key) = authority.Make("member", soon, "127.0.0.1");
        using var expiring = authority.Reissue(authority, soon);
        var trusted = Path.Combine(authority.Folder, "trusted.pem");
        await File.WriteAllTextAsync(trusted, expiring.ExportCertificatePem());
        await using var member = await KvServer.StartAsync($"--cert-file={cert}", $"--key-file={key}", $"--trusted-ca-file={trusted}");
        var shell = new OperatorShell(member) { Variables = { ["ETCDCTL_CACERT"] = authority.AuthorityFile, ["ETCDCTL_CERT"] = cert, ["ETCDCTL_KEY"] = key } };

        Assert.Contains($"expires in 47 hours.\n    File: {cert}", await shell.FindingAsync("client-certificate"), StringComparison.Ordinal);
        Assert.Contains(trusted, await shell.FindingAsync("client-ca-certificate"), StringComparison.Ordinal);

        authority.Make("member", soon.AddDays(20), "127.0.0.1");
        await File.AppendAllTextAsync(trusted, $"\n{await File.ReadAllTextAsync(authority.AuthorityFile)}");
        await shell.GoneAsync("client-certificate");
        await shell.GoneAsync("client-ca-certificate");
    }

    [InteropFact("etcdctl")]
    public async Task A_bundle_has_all_members_and_no_secret_and_replaces_no_file()
    {
        await using var cluster = new ProcessCluster(3, configure: static member =>
        {
            var hocon = Path.Combine(member.Scratch, "member.conf");
            File.WriteAllText(hocon, """kv.zookeeper.sasl-users = ["a:secret-word"], kv.discovery.password = secret-word, mine.key = secret-word""");
            member.Launcher = ["env", "ETCD_OTHER_PASSWORD=secret-word"];
            member.UseFlags($"--hocon={hocon}", "--enable-ui=false", "--max-txn-ops=77", "--experimental-warning-apply-duration=1us");
        });
        await cluster.LaunchAsync();
        var shell = new OperatorShell(cluster[0]);
        await shell.EnableAuthAsync();
        await shell.DoAsync("etcdctl put key secret-word && ! ETCDCTL_USER=secret-word:root kvactors status");
        await shell.GoneAsync("member-down");
        var path = Path.Combine(cluster[0].Scratch, "bundle.json");

        await shell.RunAsync($"kvactors status --command-timeout=1m --bundle {path}");

        var bundle = await File.ReadAllTextAsync(path);
        string[] ofEachMember = ["kv.limits.max-txn-ops = 77", "etcd_server_has_leader ", "unrecognized environment variable"];
        Assert.All(ofEachMember, text => Assert.Equal(3, bundle.AsSpan().Count(text)));
        Assert.DoesNotContain("secret-word", bundle, StringComparison.Ordinal);
        Assert.Equal(1, (await shell.RunAsync($"kvactors status --bundle {path}")).ExitCode);
        Assert.Equal(bundle, await File.ReadAllTextAsync(path));
    }

    private static async Task<KvServer> StartAsync(string hocon)
    {
        var member = KvServer.Prepare("default");
        var path = Path.Combine(member.Scratch, "member.conf");
        await File.WriteAllTextAsync(path, hocon);
        member.UseFlags($"--hocon={path}");
        await member.LaunchAsync();
        return member;
    }

    private static Task WriteHotKeysAsync(StoreClient client, int times)
    {
        var keys = Enumerable.Range(0, 10).Select(static i => ByteString.CopyFromUtf8($"jobs/\e[2J{i}"));
        var puts = keys.Select(static key => new RequestOp { RequestPut = new PutRequest { Key = key } });
        var txn = new TxnRequest { Success = { puts } };
        var options = new ParallelOptions { MaxDegreeOfParallelism = 32 };
        return Parallel.ForAsync(0, times, options, async (_, cancel) => await client.Keys.TxnAsync(txn, cancellationToken: cancel));
    }
}
