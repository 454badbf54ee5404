using System.Text.Json.Nodes;
using Kv.Interop.ClusterStatus;
using Kv.Interop.SmallMachines;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;
using static Kv.Interop.Tenants.TreeSession;

namespace Kv.Interop.Tenants;

/// <summary>Tests which history a store keeps beside ZooKeeper's clients, tenants and replicas.</summary>
[SystemTier(Suite.Core)]
public sealed class HistoryRuleTests
{
    private const string Overwrite = "etcdctl put k old; etcdctl put k new";
    private const int Megabyte = 1_000_000;

    private readonly int _port = FreePorts.Next();

    [InteropFact("etcdctl")]
    public async Task ZooKeepers_writes_take_no_history_while_there_is_room()
    {
        await using var member = await Shell.StartAsync(_port, "");
        await member.RunAsync(Overwrite);

        await WriteTreeAsync(megabytes: 50);

        await AssertOldValueStaysAsync(member);
        await member.RunAsync("kvactors undo --prefix k --to 2 --yes");
        Assert.Equal("old\n", await member.RunAsync("etcdctl get k --print-value-only"));
        Assert.Matches(@"\nHistory: from revision 1\b.*\. Retention: auto\.\n", await member.RunAsync("kvactors status --command-timeout=1m || true"));
    }

    [InteropFact("etcdctl")]
    public async Task ZooKeepers_clients_never_fill_a_small_store_with_history()
    {
        await using var member = await Shell.StartAsync(_port, "", "--quota-backend-bytes=33554432");

        await WriteTreeAsync(megabytes: 200);

        Assert.Equal("", await member.RunAsync("etcdctl alarm list"));
    }

    [InteropFact("etcdctl")]
    public async Task A_tenants_Compact_frees_its_quota_but_takes_no_history_while_it_has_room()
    {
        const string Put = "printf %030000d 0 | etcdctl --user a:a put a/k";
        const string Compact = """etcdctl --user a:a compact $(etcdctl --user a:a get a/none -w fields | sed -n 's/^"Revision" : //p')""";
        await using var member = await KvServer.StartAsync("--bcrypt-cost=4");
        await member.RunAsync($"{Overwrite}; etcdctl user add a:a; kvactors tenant add a --prefix a/ --users a --quota 100kB");
        await member.RunAsync("etcdctl user add root:root; etcdctl auth enable");

        await member.RunAsync($"{Put}; {Compact}");
        await AssertOldValueStaysAsync(member, "--user root:root");

        await member.RunAsync($"for round in 1 2 3; do while {Put}; do :; done; {Compact}; {Put}; done");
    }

    [InteropFact("etcdctl")]
    public async Task A_retention_stops_writes_before_it_is_shortened_and_status_warns_first()
    {
        await using var member = await Shell.StartAsync(_port, "", "--auto-compaction-retention=24h", "--quota-backend-bytes=50000000");
        await member.RunAsync(Overwrite);

        await WriteTreeAsync(megabytes: 35);
        await AssertOldValueStaysAsync(member);
        Assert.Contains("filling the quota", await new OperatorShell(member).FindingAsync("retention-does-not-fit"), StringComparison.Ordinal);

        using var session = await OpenAsync(_port);
        Assert.Contains(await session.CallAsync([.. Enumerable.Repeat(SetData("/a", Megabyte / 2), 40)]), static error => error != 0);
        await AssertOldValueStaysAsync(member);
    }

    [InteropFact("etcdctl")]
    public async Task A_retention_that_fills_the_memory_is_reported_below_80_percent()
    {
        await using var member = await Shell.StartAsync(_port, "kv.store.key-memory-bytes = 100000", "--auto-compaction-retention=24h");
        using var client = new StoreClient(member);
        for (var round = 0; round < 79; round++)
        {
            await client.PutAsync(keys: 30, valueBytes: 20, perTxn: 30);
        }

        var status = await Eventually.ReturnsAsync(
            async () => JsonNode.Parse(await member.RunAsync("kvactors status -w json --command-timeout=1m || true"))!,
            static report => report["findings"]!.AsArray().Any(static finding => (string?)finding!["id"] == "retention-does-not-fit"));

        Assert.DoesNotContain(status["findings"]!.AsArray(), static finding => (string?)finding!["id"] == "key-memory-limit");
        Assert.Equal(("24h0m0s", 1), ((string?)status["history"]!["retention"], (int)status["history"]!["oldestRevision"]!));
    }

    [InteropFact("etcdctl")]
    public Task A_replica_without_the_retention_takes_no_history() => WriteBesideReplicaAsync();

    [InteropFact("etcdctl")]
    public Task A_replica_with_a_small_quota_takes_no_history() => WriteBesideReplicaAsync("--auto-compaction-retention=24h", "--quota-backend-bytes=33554432");

    private async Task WriteBesideReplicaAsync(params string[] flags)
    {
        await using var member = await Shell.StartAsync(_port, "", "--auto-compaction-retention=24h", "--manage-members", "--cluster-size=1");
        await using var replica = KvServer.Prepare(
            "replica",
            [
                "--replica", $"--initial-cluster={member.Name}={member.PeerUrl}", "--manage-members", "--cluster-size=1", .. flags,
                "--enable-zookeeper", $"--listen-zookeeper-urls=http://127.0.0.1:{FreePorts.Next()}",
            ]);
        await replica.LaunchAsync();
        await member.RunAsync(Overwrite);

        await WriteTreeAsync(megabytes: 60);

        await replica.RunAsync("etcdctl get k --command-timeout=1m");
        await AssertOldValueStaysAsync(member);
    }

    /// <summary>The leader checks the history once a second.</summary>
    private static async Task AssertOldValueStaysAsync(KvServer member, string login = "")
    {
        var read = $"etcdctl {login} --command-timeout=1m --dial-timeout=1m get k --rev=2 --print-value-only || true";
        Assert.False(await Eventually.HoldsWithinAsync(TimeSpan.FromSeconds(2), async () => await member.RunAsync(read) != "old\n"));
    }

    /// <summary>Overwrites one node, with 5 MB in progress. All writes must succeed.</summary>
    private async Task WriteTreeAsync(int megabytes)
    {
        using var session = await OpenAsync(_port);
        await session.CallAsync(Create("/a"));
        for (var written = 0; written < megabytes; written += 5)
        {
            Assert.All(await session.CallAsync([.. Enumerable.Repeat(SetData("/a", Megabyte / 2), 10)]), static error => Assert.Equal(0, error));
        }
    }
}
