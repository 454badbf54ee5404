using System.Net;
using System.Text.Json.Nodes;
using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Tests.Services;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;
using static Kv.Gateway.Tests.Services.NodeHost;
using static Kv.Gateway.Tests.Ui.UiClient;

namespace Kv.Gateway.Tests.Ui;

/// <summary>Tests the lists of services, leases and locks, and the authors of changes, with users, Consul's API, backups and an audit log.</summary>
public sealed class UiListsTests(UiListsTests.Member member) : IClassFixture<UiListsTests.Member>
{
    private readonly AuthHost _node = member.Node;

    public sealed class Member : IAsyncLifetime
    {
        private readonly string _folder = Directory.CreateTempSubdirectory("kv-ui-").FullName;
        private readonly HttpClient _consul = new() { BaseAddress = new Uri($"http://127.0.0.1:{FreePorts.Next()}"), Timeout = ServiceHost.Patience };

        public Member() => Node = new AuthHost(
            "kv.auth.bcrypt-cost = 4", $"--audit-log-path={_folder}/audit.log", $"--backup-dir={_folder}", "--max-txn-ops=20000", "--enable-consul",
            $"--listen-consul-urls=http://{_consul.BaseAddress!.Authority}", "--listen-consul-dns=", $"--backup-to={_folder}");

        public AuthHost Node { get; }

        public Metadata Root { get; private set; } = [];

        public async ValueTask InitializeAsync()
        {
            await Node.InitializeAsync();

            // The member registers its node in the background. Until then, instances at that node are listed as invalid.
            await Consul.ConsulApiTests.Host.RegisteredAsync(Node);
            Root = await Node.RootAsync();
        }

        /// <summary>Makes a change through Consul's API, by default as root.</summary>
        public async Task<string> ConsulAsync(string path, string body = "", Metadata? login = null)
        {
            using var request = new HttpRequestMessage(HttpMethod.Put, $"/v1/{path}") { Content = new StringContent(body) };
            request.Headers.Add("X-Consul-Token", (login ?? Root).GetValue("token"));
            using var response = await _consul.SendAsync(request);
            var answer = await response.Content.ReadAsStringAsync();
            Assert.True(response.IsSuccessStatusCode, $"{path}: {answer}");
            return answer;
        }

        public async ValueTask DisposeAsync()
        {
            _consul.Dispose();
            await Node.DisposeAsync();
            Directory.Delete(_folder, recursive: true);
        }
    }

    [Fact]
    public async Task A_lock_lists_its_holder_and_its_queue_to_users_who_may_read_it()
    {
        var (alice, bob) = (await _node.AddUserAsync("locker", "q/own/"), await _node.AddUserAsync("peeker", "q/own/m/c"));
        await PutAsync("q/own/m/c3", 0xc3, "first", alice);
        await PutAsync("q/own/m/stray");
        await PutAsync("q/own/m/-c1", -0xc1, "last");
        await PutAsync("q/rw/read/c4", 0xc4);
        await PutAsync("q/rw/read/c5", 0xc5);
        await PutAsync("q/rw/write/c6", 0xc6);
        await PutAsync("q/rw/read/c7", 0xc7);
        await PutAsync("q/no-lock/c9", 0xc8);
        var locks = await ListAsync("locks?text=Q/", member.Root, static items => items.Count == 2 && (int)items[1]!["length"]! == 4);
        Assert.Equal(
            ["q/own/m etcd: c3 holds, stray, ffffffffffffff3f", "q/rw read-write: c4 holds, c5 holds, c6, c7"],
            locks.Select(static item => $"{Text(item!["key"])} {item["kind"]}: " + string.Join(", ", item["queue"]!.AsArray().Select(static entry =>
                $"{entry!["lease"]}{((bool)entry["holds"]! ? " holds" : "")}{((bool)entry["stray"]! ? "stray" : "")}"))));

        // The remaining time is null if the leader takes more than a second to report it.
        var own = await ListAsync("locks", alice, static items => items.All(static item => item!["queue"]![0]!["remaining"] is not null));
        var holder = Assert.Single(own)!["queue"]![0]!;
        Assert.Equal(("first", 100, "locker"), (Text(holder["value"]), (int)holder["ttl"]!, (string)holder["by"]!["user"]!));
        Assert.InRange((int)holder["remaining"]!, 1, 100);
        Assert.Empty(await ListAsync("locks", bob));
    }

    [Fact]
    public async Task A_lease_shows_only_the_keys_that_the_user_may_read()
    {
        var user = await _node.AddUserAsync("lessee", "l/own/");
        await PutAsync("l/own/a", 0xa1);
        await PutAsync("l/other/secret", 0xa1);
        await PutAsync("l/other/b", 0xa2);
        await _node.Lease.LeaseGrantAsync(new LeaseGrantRequest { ID = 0xa3a3a3a3a3, TTL = 100 }, member.Root);
        await ListAsync("leases?text=a3a3a3a3a3", member.Root, static items => items.Count == 1);

        var lease = Assert.Single(await ListAsync("leases", user))!;
        Assert.Equal(
            ("a1", 100, 1, "l/own/a"), ((string)lease["id"]!, (int)lease["ttl"]!, (int)lease["keyCount"]!, Text(lease["keys"]!.AsArray().Single()!["key"])));
        Assert.Empty(await ListAsync("leases?text=secret", user));
        Assert.Equal(2, (int)Assert.Single(await ListAsync("leases?text=l/other/secret", member.Root))!["keyCount"]!);
    }

    [Fact]
    public async Task Consuls_sessions_and_locks_are_listed_beside_malformed_ones()
    {
        var session = (string)JsonNode.Parse(await member.ConsulAsync("session/create", """{"Name":"patroni","TTL":"100s","Checks":[]}"""))!["ID"]!;
        await member.ConsulAsync($"kv/pg/leader?acquire={session}", "db1");
        await PutAsync("consul/session/broken", 0xb1, "{");
        await PutAsync("consul/lock/pg/broken", 0xb1, "\0");
        var broken = await ListAsync("leases?text=session/broken", member.Root, static items => items.Count == 1);
        Assert.Null(broken[0]!["session"]);

        var lease = Assert.Single(await ListAsync("leases?text=PATRONI", member.Root))!;
        Assert.Equal((session, "100s", 200), ((string)lease["session"]!["id"]!, (string)lease["session"]!["ttl"]!, (int)lease["ttl"]!));
        var holder = Assert.Single(await ListAsync("locks?text=pg/", member.Root))!["queue"]![0]!;
        Assert.Equal(("patroni", "db1", (string)lease["id"]!), ((string)holder["session"]!["name"]!, Text(holder["value"]), (string)holder["lease"]!));

        var dba = await _node.AddUserAsync("dba", "consul/kv/pg/");
        var seen = Assert.Single(await ListAsync("locks", dba))!;
        Assert.Equal(("pg/leader", null, null), (Text(seen["key"]), (string?)seen["queue"]![0]!["session"]!["name"], (string?)seen["queue"]![0]!["lease"]));
        var own = (string)JsonNode.Parse(await member.ConsulAsync("session/create", """{"Name":"own","Checks":[]}""", dba))!["ID"]!;
        await member.ConsulAsync($"kv/hidden?acquire={own}");
        await member.ConsulAsync($"kv/pg/own?acquire={own}", "db2", dba);
        await ListAsync("locks?text=pg/own", member.Root, static items => items.Count == 1);
        var listed = Assert.Single(await ListAsync("leases", dba))!;
        Assert.Equal(("own", 1), ((string)listed["session"]!["name"]!, (int)listed["keyCount"]!));
        Assert.Equal("consul/kv/pg/own", Text(Assert.Single(listed["keys"]!.AsArray())!["key"]));
        Assert.Single(await ListAsync("leases?text=pg/own", dba));
        Assert.Empty(await ListAsync("leases?text=hidden", dba));
        var stranger = await _node.AddUserAsync("stranger", "elsewhere/");
        Assert.Empty(await ListAsync("locks", stranger));
        Assert.Empty(await ListAsync("leases", stranger));
    }

    [Fact]
    public async Task Services_show_their_checks_without_credentials_and_garbage_in_its_own_row()
    {
        await member.ConsulAsync("catalog/register", """
            {"Node":"vm","Address":"127.0.0.7","Service":{"Service":"shop","ID":"s1","Port":80,"Tags":["blue"]},
             "Check":{"CheckID":"c","ServiceID":"s1","Status":"warning","Output":"HTTP GET http://guest:SECRET@h/up?key=SECRET: 429"}}
            """);
        await member.ConsulAsync("catalog/register", """{"Node":"vm","Address":"127.0.0.7","Service":{"Service":"shop","ID":"s2","Port":81}}""");
        await member.ConsulAsync("agent/service/register", $$$"""
            {"Name":"shop-db","Check":{"HTTP":"http://{{{_node.Endpoint}}}/livez?key=SECRET","Header":{"X-Key":["SECRET"]},"Interval":"1h"}}
            """);
        await PutAsync("services/shop-plain/1", value: "http://127.0.0.8:8080");
        await PutAsync("consul/service/shop/vm/x/", value: "{");
        await PutAsync("consul/service/shop/gone/y/", value: """{"Id":"y","Name":"shop","Node":"gone"}""");
        await PutAsync("consul/service/shop/vm/z/", value: """{"Id":"z","Name":"shop","Node":"vm","Checks":[null]}""");
        var services = await ListAsync("services?text=shop", member.Root, static items => items.Count == 3 && (int)items[0]!["invalid"]! == 3);
        Assert.Equal(["shop", "shop-db", "shop-plain"], services.Select(static item => (string)item!["name"]!));
        Assert.Equal((5, 1, 1), ((int)services[0]!["instances"]!, (int)services[0]!["passing"]!, (int)services[0]!["warning"]!));

        var instances = await ListAsync("instances?service=SHOP", member.Root);
        Assert.Equal(["invalid", "invalid", "invalid", "warning", "passing"], instances.Select(static item => (string)item!["status"]!));
        Assert.Equal("HTTP GET http://***@h/up?***: 429", (string)instances[3]!["checks"]![0]!["output"]!);
        Assert.Equal(("127.0.0.7", 80), ((string)instances[3]!["address"]!, (int)instances[3]!["port"]!));
        Assert.DoesNotContain("SECRET", (await ListAsync("instances?service=shop-db", member.Root)).ToJsonString(), StringComparison.Ordinal);
        Assert.Equal(4, (await ListAsync("instances?service=shop&failing=1", member.Root)).Count);
        Assert.Equal("shop", (string)Assert.Single(await ListAsync("services?text=blue", member.Root))!["name"]!);

        var team = await _node.AddUserAsync("team", "consul/catalog/service/shop-db/");
        Assert.Empty(await ListAsync("services", team));       // as in Consul's health queries, the node must be visible too
        await _node.PermitAsync("team", "consul/catalog/node/");
        Assert.Equal("shop-db", (string)Assert.Single(await ListAsync("services", team))!["name"]!);
        Assert.Empty(await ListAsync("instances?service=shop", team));
    }

    [Fact]
    public async Task Ten_thousand_entries_are_served_in_pages()
    {
        const int entries = 10_000;
        await _node.Lease.LeaseGrantAsync(new LeaseGrantRequest { ID = 0xe1, TTL = 1000 }, member.Root);
        foreach (var (format, value) in new[] { ("many/#/e1", ""), ("services/many#/1", "127.0.0.9:80") })
        {
            var puts = Enumerable.Range(0, entries).Select(i =>
                new RequestOp { RequestPut = new PutRequest { Key = B(format.Replace("#", $"{i:0000}")), Value = B(value), Lease = 0xe1 } });
            await _node.Kv.TxnAsync(new TxnRequest { Success = { puts } }, member.Root);
        }

        using var page = new UiClient(_node.Endpoint, member.Root);
        var services = await Eventually.ReturnsAsync(() => page.GetAsync("api/services?text=many&offset=9990"), static list => (int)list["total"]! == entries);
        Assert.Equal((10, "many9990"), (services["items"]!.AsArray().Count, (string)services["items"]![0]!["name"]!));
        var locks = await Eventually.ReturnsAsync(() => page.GetAsync("api/locks?text=many/&offset=50"), static list => (int)list["total"]! == entries);
        Assert.Equal((50, "many/0050"), (locks["items"]!.AsArray().Count, Text(locks["items"]![0]!["key"])));
        var lease = Assert.Single(await ListAsync("leases?text=many/7777", member.Root))!;
        Assert.Equal((2 * entries, 5, "many/7777/e1"), ((int)lease["keyCount"]!, lease["keys"]!.AsArray().Count, Text(lease["keys"]![0]!["key"])));
        Assert.Equal(HttpStatusCode.BadRequest, (await page.AskAsync("api/locks?limit=101")).Status);
        await _node.Lease.LeaseRevokeAsync(new LeaseRevokeRequest { ID = 0xe1 }, member.Root);
    }

    [Fact]
    public async Task A_history_names_the_user_of_each_change_and_of_nothing_else()
    {
        var user = await _node.AddUserAsync("author", "consul/kv/h");
        await member.ConsulAsync("kv/h", "1");
        await PutAsync("consul/kv/h", 0xd1, "2", user);
        await _node.Kv.DeleteRangeAsync(new DeleteRangeRequest { Key = B("absent") }, member.Root);               // its response has the same revision
        await _node.Lease.LeaseRevokeAsync(new LeaseRevokeRequest { ID = 0xd1 }, member.Root);
        await _node.Node.ProposeAsync<PutResponse>(
            new() { Put = new PutRequest { Key = B("consul/kv/h") } }, new("root", _node.Node.PublishedState.Current.Auth.Revision));

        Assert.Equal(["unknown", "root 127.0.0.1", "author 127.0.0.1", "root 127.0.0.1"], await AuthorsAsync(member.Root));
        Assert.Equal(["unknown", "root ", "author 127.0.0.1", "root "], await AuthorsAsync(user));

        async Task<IEnumerable<string>> AuthorsAsync(Metadata login)
        {
            using var page = new UiClient(_node.Endpoint, login);
            var history = await page.GetAsync($"api/history?key={Q("consul/kv/h")}");
            Assert.Equal("""{"on":["default"],"off":[],"silent":[]}""", history["audit"]!.ToJsonString());
            return history["versions"]!.AsArray().Select(static version =>
                version!["by"] is { } by ? $"{by["user"]} {((string?)by["client"])?.Split(':')[0]}" : "unknown");
        }
    }

    [Fact]
    public async Task Backups_addresses_and_lists_need_a_login_and_the_backups_file_needs_root()
    {
        using var root = new UiClient(_node.Endpoint, member.Root);
        using var user = new UiClient(_node.Endpoint, await _node.AddUserAsync("reader", "r/"));
        using var stranger = new UiClient(_node.Endpoint);
        await Eventually.ReturnsAsync(() => root.GetAsync("api/overview"), static overview => overview["backup"]?["file"] is not null);
        var backup = (await user.GetAsync("api/overview"))["backup"]!;
        Assert.True(backup["at"] is not null && backup["revision"] is not null && backup["file"] is null);
        await Eventually.ReturnsAsync(() => root.GetAsync("api/overview"), static overview => overview["continuousBackup"]?["verified"] is not null);
        Assert.Contains("kv-ui-", (string?)(await root.GetAsync("api/overview"))["continuousBackup"]!["location"], StringComparison.Ordinal);
        var continuous = (await user.GetAsync("api/overview"))["continuousBackup"]!;
        Assert.True(continuous["at"] is not null && continuous["lagMs"] is not null && continuous["location"] is null);
        var overview = (await stranger.GetAsync("api/overview")).AsObject();
        Assert.False(overview.ContainsKey("backup") || overview.ContainsKey("continuousBackup") || overview.ContainsKey("akka"));
        Assert.DoesNotContain("127.0.0.1", overview.ToJsonString(), StringComparison.Ordinal);
        foreach (var list in (string[])["services", "instances?service=a", "leases", "locks"])
        {
            Assert.Equal(HttpStatusCode.Unauthorized, (await stranger.AskAsync($"api/{list}")).Status);
        }
    }

    /// <summary>Puts a key, and first grants its lease if that is new.</summary>
    private async Task PutAsync(string key, long lease = 0, string value = "", Metadata? login = null)
    {
        if (lease != 0 && !_node.Node.Leases.Keys.Contains(new(lease)))
        {
            await _node.Lease.LeaseGrantAsync(new LeaseGrantRequest { ID = lease, TTL = 100 }, member.Root);
        }

        await _node.Kv.PutAsync(new PutRequest { Key = B(key), Value = B(value), Lease = lease }, login ?? member.Root);
    }

    /// <summary>Returns a list's items. The first request after a change passes a condition, because the lists may be a second old.</summary>
    private async Task<JsonArray> ListAsync(string question, Metadata login, Func<JsonArray, bool>? isCurrent = null)
    {
        using var page = new UiClient(_node.Endpoint, login);
        return await Eventually.ReturnsAsync(async () => (await page.GetListAsync($"api/{question}"))["items"]!.AsArray(), isCurrent ?? (static _ => true));
    }
}
