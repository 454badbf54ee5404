using System.Text.Json.Nodes;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;
using static Kv.Interop.Tenants.TreeSession;

namespace Kv.Interop.Tenants;

/// <summary>The protocols and teams of one store, without tenants.</summary>
[SystemTier(Suite.Core)]
public sealed class SharedStoreTests
{
    private readonly int _port = FreePorts.Next();

    [InteropFact("etcdctl")]
    public async Task Leases_count_against_the_quota_of_the_store()
    {
        await using var member = await KvServer.StartAsync("--quota-backend-bytes=1048576");
        using var http = new HttpClient();
        var granted = 0;
        await Parallel.ForAsync(0, 13_000, new ParallelOptions { MaxDegreeOfParallelism = 100 }, async (_, cancel) =>
        {
            using var response = await http.PostAsync($"{member.Url}/v3/lease/grant", new StringContent("""{"TTL":600}"""), cancel);
            Interlocked.Add(ref granted, response.IsSuccessStatusCode ? 1 : 0);
        });

        Assert.InRange(granted, 12_000, 12_900);
        Assert.Contains("NOSPACE", await member.RunAsync("etcdctl alarm list"), StringComparison.Ordinal);
    }

    [InteropFact("java")]
    public async Task Setquota_is_refused()
    {
        await using var member = await Shell.StartAsync(_port, "");

        var printed = await member.RunAsync(
            $"printf 'create /team\\nsetquota -N 3 /team\\nquit\\n' | /usr/share/zookeeper/bin/zkCli.sh -server 127.0.0.1:{_port} || true");
        Assert.Contains("Unimplemented for /zookeeper/quota/team", printed, StringComparison.Ordinal);
    }

    [InteropFact("etcdctl")]
    public async Task The_lines_of_slow_requests_name_the_user()
    {
        await using var member = await KvServer.StartAsync("--bcrypt-cost=4", "--warning-apply-duration=100ns");
        await member.RunAsync("etcdctl user add root:x; etcdctl auth enable; etcdctl --user root:x put k v; etcdctl --user root:x get k");
        await member.LogHasAsync("read-only range");

        Assert.Matches("username:.{1,2}root.{1,2} > put:", member.Log);
        Assert.Matches("read-only range.*\"user\":\"root\"", member.Log);
    }

    [InteropFact("curl")]
    public async Task The_web_ui_has_the_writes_and_clients_of_all_protocols()
    {
        var consul = $"http://127.0.0.1:{FreePorts.Next()}";
        await using var member = await Shell.StartAsync(_port, "", "--enable-consul", $"--listen-consul-urls={consul}", "--listen-consul-dns=");
        using var session = await TreeSession.OpenAsync(_port);
        await member.RunAsync($"curl -fsS -X PUT {consul}/v1/kv/a");
        await session.CallAsync(Create("/a"));

        var usage = await AskUiAsync(member, "usage");
        Assert.Equal(["Consul", "ZooKeeper"], usage["clients"]!.AsArray().Select(static client => ((string)client!["agent"]!).Split(' ')[0]).Order());
        await Eventually.HoldsAsync(async () =>
        {
            await session.CallAsync([.. Enumerable.Repeat(SetData("/a", 1), 50)]);
            var figures = await AskUiAsync(member, "figures");
            return figures["members"]![0]!["writes"]!.AsArray().Any(static rate => (double?)rate > 1);
        });
    }

    [InteropFact("curl")]
    public async Task The_web_ui_does_not_show_sessions_as_a_lock()
    {
        // With this id, the member's lease ids have all 16 digits, and so equal the end of their sessions' keys.
        await using var member = await Shell.StartAsync(
            _port, "", "--initial-advertise-peer-urls=http://localhost:2380", "--initial-cluster=default=http://localhost:2380");
        using var session = await TreeSession.OpenAsync(_port);

        var locks = await Eventually.ReturnsAsync(() => AskUiAsync(member, "locks"), static list => (bool)list["complete"]!);
        Assert.Equal(0, (int)locks["total"]!);
    }

    [InteropFact("etcdctl")]
    public async Task An_undo_leaves_the_copies_of_Consuls_instances_alone()
    {
        await using var member = await KvServer.StartAsync();
        await member.RunAsync("""
            etcdctl put services/web/consul:old:web 10.0.0.1:80
            etcdctl del services/web/consul:old:web
            etcdctl put services/web/consul:new:web 10.0.0.2:80
            etcdctl put services/web/plain 10.0.0.3:80
            kvactors undo --all --to 2 --yes || test $? = 3
            """);

        Assert.Equal("services/web/consul:new:web\n10.0.0.2:80\n", await member.RunAsync("etcdctl get --prefix services/"));
    }

    [InteropFact("etcdctl")]
    public async Task An_undo_of_ZooKeepers_tree_is_refused_before_the_preview()
    {
        await using var member = await Shell.StartAsync(_port, "");
        using var session = await TreeSession.OpenAsync(_port);

        Assert.Equal(
            "Error: the keys under zookeeper/ hold ZooKeeper's tree, which cannot be undone, only restored\n",
            await member.RunAsync("refused kvactors undo --prefix zookeeper/ --to 1 --yes"));
    }

    private static async Task<JsonNode> AskUiAsync(KvServer member, string name) =>
        JsonNode.Parse(await member.RunAsync($"curl -fsS -H 'kv-page: 1' {member.Url}/ui/api/{name}"))!;
}
