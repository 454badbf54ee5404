using System.Net;
using System.Text.Json.Nodes;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Tests.Services;
using Xunit;

namespace Kv.Gateway.Tests.V2;

/// <summary>Tests v2 keys API cases that the recorded calls omit: expiry and concurrent writers.</summary>
public sealed class V2EndpointsTests(V2EndpointsTests.Host node) : IClassFixture<V2EndpointsTests.Host>
{
    /// <summary>A node with the API.</summary>
    public sealed class Host() : NodeHost("", "--enable-v2");

    [Fact]
    public async Task A_directory_expires_with_all_its_content_and_none_of_it_returns()
    {
        using var http = new HttpClient { Timeout = ServiceHost.Patience };
        await PutAsync("expires/a?value=1");
        var index = await PutAsync("expires?dir=true&prevExist=true&ttl=1");
        var told = JsonNode.Parse(await http.GetStringAsync(Url($"expires/a?wait=true&waitIndex={index + 1}")))!;
        Assert.Equal(("expire", "/expires"), ((string)told["action"]!, (string)told["prevNode"]!["key"]!));
        Assert.Equal(404, (int)(await http.GetAsync(Url("expires/a"))).StatusCode);
        await PutAsync("expires/b?value=1");
        Assert.Equal(
            ["/expires/b"],
            JsonNode.Parse(await http.GetStringAsync(Url("expires")))!["node"]!["nodes"]!.AsArray().Select(static child => (string)child!["key"]!));

        async Task<long> PutAsync(string request)
        {
            using var response = (await http.PutAsync(Url(request), null)).EnsureSuccessStatusCode();
            return (long)JsonNode.Parse(await response.Content.ReadAsStringAsync())!["node"]!["modifiedIndex"]!;
        }
    }

    [Fact]
    public async Task Concurrent_swaps_each_apply_once()
    {
        using var http = new HttpClient { Timeout = ServiceHost.Patience };
        (await http.PutAsync(Url("counter?value=0"), null)).EnsureSuccessStatusCode();
        await Task.WhenAll(Enumerable.Range(0, 8).Select(async _ =>
        {
            for (var done = 0; done < 5;)
            {
                var value = int.Parse((string)JsonNode.Parse(await http.GetStringAsync(Url("counter?quorum=true")))!["node"]!["value"]!);
                done += (await http.PutAsync(Url($"counter?prevValue={value}&value={value + 1}"), null)).IsSuccessStatusCode ? 1 : 0;
            }
        }));
        Assert.Equal("40", (string)JsonNode.Parse(await http.GetStringAsync(Url("counter")))!["node"]!["value"]!);
    }

    /// <summary>python-etcd asks <c>stats/self</c> for the leader, node-etcd shows all three.</summary>
    [Fact]
    public async Task Statistics_name_the_leader_and_count_the_calls()
    {
        using var http = new HttpClient { Timeout = ServiceHost.Patience };
        var (before, path) = (await StatsAsync("store"), "counted");
        (await http.PutAsync(Url($"{path}?value=1"), null)).EnsureSuccessStatusCode();
        await http.PutAsync(Url($"{path}?value=2&prevValue=3"), null);
        await http.GetAsync(Url(path + "/none"));
        var after = await StatsAsync("store");
        foreach (var count in (string[])["setsSuccess", "compareAndSwapFail", "getsFail"])
        {
            Assert.True((long)after[count]! > (long)before[count]!, $"{count}: {before[count]}, then {after[count]}");
        }

        var (self, leader) = (await StatsAsync("self"), await StatsAsync("leader"));
        Assert.Equal(("StateLeader", "default", (string)self["id"]!), ((string)self["state"]!, (string)self["name"]!, (string)self["leaderInfo"]!["leader"]!));
        Assert.True((DateTimeOffset)self["leaderInfo"]!["startTime"]! > DateTimeOffset.UtcNow - TimeSpan.FromHours(1));
        Assert.Equal(((string)self["id"]!, 0), ((string)leader["leader"]!, leader["followers"]!.AsObject().Count));
        Assert.Equal(HttpStatusCode.NotFound, (await http.GetAsync(new Uri($"http://{node.Endpoint}/v2/stats/none"))).StatusCode);

        async Task<JsonNode> StatsAsync(string page) => JsonNode.Parse(await http.GetStringAsync(new Uri($"http://{node.Endpoint}/v2/stats/{page}")))!;
    }

    /// <summary>Each path segment is looked up. Regression: half a million segments, which HTTP/2 can carry, used all memory.</summary>
    [Fact]
    public async Task A_path_may_be_no_longer_than_over_http_1()
    {
        using var http = new HttpClient { Timeout = ServiceHost.Patience };
        foreach (var version in new[] { HttpVersion.Version11, HttpVersion.Version20 })
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, Url(string.Concat(Enumerable.Repeat("a/", 5000))))
            {
                Version = version,
                VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            };
            using var response = await http.SendAsync(request);
            Assert.Equal(HttpStatusCode.RequestUriTooLong, response.StatusCode);
        }
    }

    /// <summary>A deeper node made every recursive list of the directories above it fail.</summary>
    [Theory]
    [InlineData(400, HttpStatusCode.Created, HttpStatusCode.OK)]
    [InlineData(401, HttpStatusCode.BadRequest, HttpStatusCode.NotFound)]
    public async Task Every_node_that_can_be_created_can_be_listed(int parts, HttpStatusCode made, HttpStatusCode listed)
    {
        using var http = new HttpClient { Timeout = ServiceHost.Patience };
        var path = $"deep{parts}" + string.Concat(Enumerable.Repeat("/a", parts - 1));
        using var put = await http.PutAsync(Url(path), new FormUrlEncodedContent([KeyValuePair.Create("value", "v")]));
        Assert.Equal(made, put.StatusCode);
        using var list = await http.GetAsync(Url($"deep{parts}?recursive=true"));
        Assert.Equal(listed, list.StatusCode);
    }

    /// <summary>The v2 API has no users. With auth enabled it serves no client, including those that were already waiting.</summary>
    [Fact]
    public async Task Waiting_clients_get_no_more_events_once_auth_is_enabled()
    {
        await using var closing = new AuthHost("kv.auth.bcrypt-cost = 4", "--enable-v2");
        await closing.InitializeAsync();
        await closing.Auth.AuthDisableAsync(new AuthDisableRequest(), await closing.RootAsync());
        using var http = new HttpClient { Timeout = ServiceHost.Patience };
        var key = new Uri($"http://{closing.Endpoint}/v2/keys/k");
        (await http.PutAsync(new Uri($"{key}?value=1"), null)).EnsureSuccessStatusCode();
        foreach (var wait in (string[])["?wait=true", "?wait=true&stream=true"])
        {
            using var waiting = await http.GetAsync(new Uri(key + wait), HttpCompletionOption.ResponseHeadersRead);
            await closing.Auth.AuthEnableAsync(new AuthEnableRequest());
            Assert.Equal("", await waiting.Content.ReadAsStringAsync());
            Assert.Equal(401, (int)(await http.GetAsync(key)).StatusCode);
            await closing.Auth.AuthDisableAsync(new AuthDisableRequest(), await closing.LoginAsync("root"));
        }
    }

    private Uri Url(string path) => new($"http://{node.Endpoint}/v2/keys/{path}");
}
