using System.Net;
using System.Text.Json.Nodes;
using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Tests.Services;
using Kv.Testing;
using Xunit;
using static Kv.Gateway.Tests.Services.NodeHost;
using static Kv.Gateway.Tests.Ui.UiClient;

namespace Kv.Gateway.Tests.Ui;

/// <summary>Tests the API of the web UI on a member without auth.</summary>
public sealed class UiApiTests(NodeHost node) : IClassFixture<NodeHost>, IDisposable
{
    private readonly UiClient _page = new(node.Endpoint);

    public void Dispose() => _page.Dispose();

    [Fact]
    public async Task The_overview_shows_the_member_and_null_for_unknown_values()
    {
        var overview = await _page.GetAsync("api/overview");
        var member = overview["members"]!.AsArray().Single()!;
        Assert.Equal(
            ((string)overview["leader"]!, "default", "leader", 0),
            ((string)member["id"]!, (string)member["name"]!, (string)member["state"]!, (long)member["lag"]!));
        Assert.True((long)member["diskFreeBytes"]! > 0 && (long)member["residentBytes"]! > 0);
        Assert.Null(member["roundTripMs"]);
        Assert.Equal((false, true), ((bool)overview["user"]!["on"]!, (bool)overview["user"]!["isRoot"]!));
    }

    [Fact]
    public async Task A_folder_is_listed_in_pages_with_its_keys_and_folders()
    {
        foreach (var key in (string[])["t/a", "t/a/1", "t/a/2", "t/b", "t/c/"])
        {
            await node.Kv.PutAsync(new PutRequest { Key = B(key), Value = B("value") });
        }

        var first = await _page.GetAsync($"api/tree?prefix={Q("t/")}&limit=2");
        Assert.Equal(["t/a key", "t/a/ 2"], first["items"]!.AsArray().Select(Line));
        var rest = await _page.GetAsync($"api/tree?prefix={Q("t/")}&after={Q(Text(first["next"]))}");
        Assert.Equal(["t/b key", "t/c/ key"], rest["items"]!.AsArray().Select(Line));
        Assert.Null(rest["next"]);

        static string Line(JsonNode? item) =>
            $"{Text(item!["key"])}{((bool)item["isKey"]! ? " key" : "")}{((bool)item["isFolder"]! ? $" {item["keys"]}" : "")}";
    }

    [Fact]
    public async Task A_history_shows_every_version_and_when_it_was_made()
    {
        foreach (var value in (string[])["1", "2", "3"])
        {
            await node.Kv.PutAsync(new PutRequest { Key = B("past"), Value = B(value) });
        }

        var noted = await Eventually.ReturnsAsync(
            async () => (await _page.AskAsync($"api/revision?at={DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()}")).Answer!,
            static answer => answer["revision"] is not null);
        await node.Kv.DeleteRangeAsync(new DeleteRangeRequest { Key = B("past") });
        var first = await _page.GetAsync($"api/history?key={Q("past")}&limit=2");
        Assert.True((bool)first["complete"]!);
        var rest = await _page.GetAsync($"api/history?key={Q("past")}&before={first["next"]}");
        Assert.Equal(["deleted ", "False 3", "False 2", "False 1"], first["versions"]!.AsArray().Concat(rest["versions"]!.AsArray()).Select(static version =>
            (bool)version!["deleted"]! ? "deleted " : $"{version["deleted"]!.GetValue<bool>()} {Text(version["value"])}"));
        Assert.Null(rest["next"]);
        Assert.True((long)first["versions"]![0]!["at"]! >= (long)noted["at"]!);
        Assert.InRange((long)noted["at"]!, DateTimeOffset.UtcNow.AddMinutes(-5).ToUnixTimeMilliseconds(), DateTimeOffset.UtcNow.ToUnixTimeMilliseconds());
    }

    [Fact]
    public async Task A_search_finds_parts_of_keys_and_values()
    {
        await node.Kv.PutAsync(new PutRequest { Key = B("find/Needle"), Value = B("hay") });
        await node.Kv.PutAsync(new PutRequest { Key = B("find/other"), Value = B("käse and NEEDLES") });
        var found = await _page.GetAsync($"api/search?text=needle&prefix={Q("find/")}");
        Assert.Equal(
            ["key find/Needle 5", "value käse and NEEDLES 9"],
            found["items"]!.AsArray().Select(static item => $"{item!["in"]} {item["excerpt"]} {item["offset"]}"));
        Assert.Equal((true, 2), ((bool)found["complete"]!, (int)found["scanned"]!));
        Assert.Single((await _page.GetAsync($"api/search?text=needle&in=keys&prefix={Q("find/")}"))["items"]!.AsArray());
    }

    [Fact]
    public async Task Metrics_and_usage_show_clients_and_their_writes()
    {
        for (var i = 0; i < 20; i++)
        {
            await node.Kv.PutAsync(new PutRequest { Key = B($"used/{i}"), Value = B(new string('x', 10_000)) });
        }

        var figures = (await _page.GetAsync("api/figures"))["members"]!.AsArray().Single()!;
        Assert.All((string[])["writes", "reads", "syncP99Ms", "dbBytes"], name => Assert.Equal(360, figures[name]!.AsArray().Count));

        // A call is counted after its response is sent.
        await Eventually.ReturnsAsync(
            () => _page.GetAsync("api/usage"),
            static usage => usage["methods"]!.AsArray().Any(static method =>
                (string)method!["method"]! == "KV.Put" && (double)method["callsPerMinute"]! >= 20 && (double)method["p99Ms"]! > 0));
        await Eventually.ReturnsAsync(
            () => _page.GetAsync("api/usage"),
            static usage => usage["clients"]!.AsArray().Any(static client =>
                ((string)client!["client"]!).StartsWith("127.0.0.1", StringComparison.Ordinal) && (double)client["writesPerMinute"]! >= 20));
        await Eventually.ReturnsAsync(
            () => _page.GetAsync("api/usage"),
            static usage => usage["prefixes"]!.AsArray().Any(static prefix => Text(prefix!["prefix"]) == "used/" && (long)prefix["bytes"]! > 200_000));
    }

    [Fact]
    public async Task A_watcher_whose_client_does_not_read_is_named()
    {
        using var watch = new WatchCall(node);
        await watch.CreateAsync(new WatchCreateRequest { Key = B("slow/"), RangeEnd = B("slow0") });
        for (var i = 0; i < 60; i++)
        {
            await node.Kv.PutAsync(new PutRequest { Key = B("slow/1"), Value = B(new string('x', 100_000)) });
        }

        var usage = await Eventually.ReturnsAsync(() => _page.GetAsync("api/usage"), static usage => usage["watchers"]!.AsArray().Count > 0);
        var slow = usage["watchers"]![0]!;
        Assert.Equal("slow/", Text(slow["prefix"]));
        Assert.True((long)slow["behindRevisions"]! > 0 && (long)slow["queuedBytes"]! > 0);
    }

    [Fact]
    public async Task A_key_shows_its_lease_and_earlier_versions()
    {
        var lease = (await node.Lease.LeaseGrantAsync(new LeaseGrantRequest { TTL = 100 })).ID;
        var before = (await node.Kv.PutAsync(new PutRequest { Key = B("leased"), Value = B("old") })).Header.Revision;
        await node.Kv.PutAsync(new PutRequest { Key = B("leased"), Value = B("new"), Lease = lease });

        // The lease's times are null if the leader takes more than a second to report them.
        var now = await Eventually.ReturnsAsync(() => _page.GetAsync($"api/key?key={Q("leased")}"), static key => key["lease"]!["ttl"] is not null);
        var old = await _page.GetAsync($"api/key?key={Q("leased")}&revision={before}");
        Assert.Equal(("new", $"{lease:x}", 100), (Text(now["value"]), (string)now["lease"]!["id"]!, (long)now["lease"]!["ttl"]!));
        Assert.InRange((long)now["lease"]!["remaining"]!, 1, 100);
        Assert.Equal("old", Text(old["value"]));
        Assert.Null(old["lease"]);
    }
}

/// <summary>Tests the same API with auth: users see only what they may read.</summary>
public sealed class UiRightsTests(AuthHost node) : IClassFixture<AuthHost>
{
    [Fact]
    public async Task A_user_sees_only_readable_keys()
    {
        var root = await node.RootAsync();
        var login = await node.AddUserAsync("visitor", "u/own/");
        foreach (var key in (string[])["u/a", "u/other/1", "u/own/1", "u/own/2", "u/own/x/1", "v"])
        {
            await node.Kv.PutAsync(new PutRequest { Key = B(key) }, root);
        }

        using var page = new UiClient(node.Endpoint, login);
        Assert.Equal("u/ 3", await ListAsync(""));
        Assert.Equal("u/own/ 3", await ListAsync("u/"));
        Assert.Equal("u/own/1 0 u/own/2 0 u/own/x/ 1", await ListAsync("u/own/"));
        Assert.Equal("", await ListAsync("u/other/"));
        Assert.Equal(HttpStatusCode.Forbidden, (await page.AskAsync($"api/key?key={Q("u/a")}")).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await page.AskAsync($"api/key?key={Q("u/none")}")).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await page.AskAsync($"api/history?key={Q("u/a")}")).Status);
        Assert.Equal(HttpStatusCode.Forbidden, (await page.AskAsync("api/usage")).Status);
        var search = await page.GetAsync($"api/search?text=u&in=keys");
        Assert.Equal((3, 3), (search["items"]!.AsArray().Count, (int)search["scanned"]!));
        Assert.Equal(
            ("visitor", false),
            ((string)(await page.GetAsync("api/overview"))["user"]!["name"]!, (bool)(await page.GetAsync("api/overview"))["user"]!["isRoot"]!));

        async Task<string> ListAsync(string prefix) =>
            string.Join(
                ' ', (await page.GetAsync($"api/tree?prefix={Q(prefix)}"))["items"]!.AsArray().Select(static item => $"{Text(item!["key"])} {item["keys"]}"));
    }

    [Fact]
    public async Task An_anonymous_user_is_asked_to_log_in_and_sees_the_cluster_status()
    {
        await node.RootAsync();
        using (var stranger = new UiClient(node.Endpoint))
        {
            Assert.Equal(
                (true, null),
                ((bool)(await stranger.GetAsync("api/overview"))["user"]!["on"]!, (string?)(await stranger.GetAsync("api/overview"))["user"]!["name"]));
            Assert.Equal(HttpStatusCode.Unauthorized, (await stranger.AskAsync("api/tree")).Status);
            Assert.Equal(HttpStatusCode.Unauthorized, (await stranger.AskAsync("v3/kv/range", """{"key":"YQ=="}""")).Status);
            var login = await stranger.AskAsync("v3/auth/authenticate", """{"name":"root","password":"root"}""");
            using var known = new UiClient(node.Endpoint, new Metadata { { "token", (string)login.Answer!["token"]! } });
            Assert.True((bool)(await known.GetAsync("api/overview"))["user"]!["isRoot"]!);
        }

        using var expired = new UiClient(node.Endpoint, new Metadata { { "token", "expired.1" } });
        Assert.Equal(HttpStatusCode.Unauthorized, (await expired.AskAsync("api/overview")).Status);
    }
}
