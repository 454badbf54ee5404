using System.Text.Json.Nodes;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Auth;
using Kv.Gateway.Consul.Requests;
using Kv.Gateway.Tests.Services;
using Kv.Testing;
using Kv.Testing.Processes;
using Microsoft.AspNetCore.Http;
using Xunit;
using static Kv.Gateway.Tests.Services.NodeHost;

namespace Kv.Gateway.Tests.Consul;

/// <summary>Tests the behaviour that all endpoints share: routes, methods and blocking queries.</summary>
public sealed class ConsulApiTests(ConsulApiTests.Host node) : IClassFixture<ConsulApiTests.Host>
{
    /// <summary>A node with the API.</summary>
    public sealed class Host : NodeHost
    {
        public Host()
            : this($"http://127.0.0.1:{FreePorts.Next()}")
        {
        }

        private Host(string consul)
            : base("kv.consul.session-ttl-min = 1s", "--enable-consul", $"--listen-consul-urls={consul}", "--listen-consul-dns=127.0.0.1:0") =>
                Consul = new HttpClient(new HttpClientHandler { AllowAutoRedirect = false })
                {
                    BaseAddress = new Uri(consul),
                    Timeout = ServiceHost.Patience,
                };

        /// <summary>A client of Consul's API.</summary>
        public HttpClient Consul { get; }

        /// <summary>Waits until a member has added itself to the catalog, which it does in the background after its start.</summary>
        public static Task RegisteredAsync(NodeHost member)
        {
            var key = CatalogKeys.Bytes(CatalogKeys.Published("consul", "default", "consul"));
            return Eventually.HoldsAsync(() => member.Node.PublishedState.Current.Kv.Get(key) is not null);
        }

        public override async ValueTask InitializeAsync()
        {
            await base.InitializeAsync();
            await RegisteredAsync(this);
        }
    }

    [Theory]
    [InlineData("GET", "/", 200, "Consul Agent")]
    [InlineData("GET", "/v1/nope", 404, "")]
    [InlineData("GET", "/v3/kv/range", 404, "")]
    [InlineData("PUT", "/v1/status/leader", 405, "method PUT not allowed")]
    [InlineData("OPTIONS", "/v1/status/leader", 200, "")]
    [InlineData("GET", "/v1/status//leader", 301, null)]
    [InlineData("GET", "/v1/catalog/datacenters", 200, "[\"dc1\"]")]
    [InlineData("GET", "/v1/agent/self?index=x", 400, "Invalid index")]
    [InlineData("GET", "/v1/agent/self?wait=x", 400, "Invalid wait time")]
    [InlineData("GET", "/v1/agent/self?stale&consistent", 400, "Cannot specify ?stale with ?consistent, conflicting semantics.")]
    [InlineData("GET", "/v1/agent/self?dc=other", 500, "No path to datacenter")]
    public async Task A_request_is_answered_in_consuls_words(string method, string path, int status, string? body)
    {
        using var request = new HttpRequestMessage(new HttpMethod(method), path);
        using var response = await node.Consul.SendAsync(request);
        Assert.Equal((status, body), ((int)response.StatusCode, body is null ? null : await response.Content.ReadAsStringAsync()));
    }

    [Fact]
    public async Task The_agent_is_this_member()
    {
        var self = JsonNode.Parse(await node.Consul.GetStringAsync("/v1/agent/self?pretty"))!;
        Assert.Equal(("dc1", "default"), ((string)self["Config"]!["Datacenter"]!, (string)self["Member"]!["Name"]!));
        Assert.Equal($"[{await node.Consul.GetStringAsync("/v1/status/leader")}]", await node.Consul.GetStringAsync("/v1/status/peers"));
    }

    [Fact]
    public async Task The_operator_s_lists_have_the_members()
    {
        var id = (string)JsonNode.Parse(await node.Consul.GetStringAsync("/v1/agent/self"))!["Config"]!["NodeID"]!;
        var peer = JsonNode.Parse(await node.Consul.GetStringAsync("/v1/operator/raft/configuration"))!["Servers"]!.AsArray().Single()!;
        var health = JsonNode.Parse(await node.Consul.GetStringAsync("/v1/operator/autopilot/health"))!;
        var server = health["Servers"]!.AsArray().Single()!;

        Assert.Equal((id, "default", true, true), ((string)peer["ID"]!, (string)peer["Node"]!, (bool)peer["Leader"]!, (bool)peer["Voter"]!));
        Assert.Equal(await node.Consul.GetStringAsync("/v1/status/leader"), peer["Address"]!.ToJsonString());
        Assert.Equal((true, 0), ((bool)health["Healthy"]!, (int)health["FailureTolerance"]!));
        Assert.Equal(("alive", "0s", node.Node.Status.Raft.Term), ((string)server["SerfStatus"]!, (string)server["LastContact"]!, (ulong)server["LastTerm"]!));
    }

    [Theory]
    [InlineData("GET", "/v1/snapshot", "etcdctl snapshot save")]
    [InlineData("GET", "/v1/agent/metrics?format=prometheus", "/metrics on the client port")]
    [InlineData("DELETE", "/v1/operator/raft/peer?id=1", "etcdctl member remove")]
    [InlineData("GET", "/v1/operator/autopilot/state", "kvactors status")]
    [InlineData("GET", "/v1/acl/token/self", "etcdctl user")]
    [InlineData("GET", "/ui/", "on the client port")]
    public async Task A_path_that_only_consul_has_names_its_replacement(string method, string path, string replacement)
    {
        using var request = new HttpRequestMessage(new HttpMethod(method), path);
        using var response = await node.Consul.SendAsync(request);
        Assert.Equal(404, (int)response.StatusCode);
        Assert.Contains(replacement, await response.Content.ReadAsStringAsync(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Etcds_port_serves_none_of_it() => Assert.Equal(404, (await node.GetAsync("/v1/agent/self")).Http);

    /// <summary>A change of another key neither wakes the query nor causes a read.</summary>
    [Theory]
    [InlineData("consistent")]
    [InlineData("stale")]
    public async Task A_query_waits_for_what_it_asked_about(string mode)
    {
        using var stopping = new CancellationTokenSource();
        var store = new ConsulStore(() => node.Node, () => new Authenticator(node.Node, TimeProvider.System), TimeProvider.System, stopping.Token);
        var before = (await node.Kv.PutAsync(new PutRequest { Key = B("consul/test/a"), Value = B("1") })).Header.Revision;
        var reads = 0;

        // At a single member, even a linearizable read completes at once. So each query has joined its group when the call returns.
        var waiting = Enumerable.Range(0, 100).Select(_ => AskAsync($"/x?index={before}&{mode}")).ToList();
        await store.Adapter.Feed.WatchingAsync();
        await node.Kv.PutAsync(new PutRequest { Key = B("consul/test/b"), Value = B("1") });
        Assert.Equal("1", await AskAsync("/x"));
        Assert.Equal((1, 0), (reads, waiting.Count(static one => one.IsCompleted)));
        await node.Kv.PutAsync(new PutRequest { Key = B("consul/test/a"), Value = B("2") });
        Assert.All(await Task.WhenAll(waiting).WaitAsync(ServiceHost.Patience), static answer => Assert.Equal("2", answer));
        Assert.InRange(reads, 2, 4);                           // one shared read, plus the reads of queries that had not blocked yet
        Assert.Equal("2", await AskAsync("/x?index=999999&wait=1ms"));
        var last = AskAsync($"/x?index=999999");
        await stopping.CancelAsync();
        Assert.Equal("2", await last.WaitAsync(ServiceHost.Patience));

        async Task<string> AskAsync(string target)
        {
            var answer = await store.ReadAsync(
                new ConsulRequest(new DefaultHttpContext(), RequestTarget.Read(target)!, 2), [KeyRange.One("consul/test/a"u8.ToArray())], state =>
                {
                    Interlocked.Increment(ref reads);
                    return ConsulAnswer.Raw(state.Kv.Get("consul/test/a"u8)!.ReadValue());
                });
            return System.Text.Encoding.UTF8.GetString(answer.Body.Span);
        }
    }

    /// <summary>A list's index never decreases, even if a compaction removes the deletion that set it.</summary>
    [Fact]
    public async Task An_index_grows_with_each_change_and_never_falls()
    {
        KeyRange[] range = [KeyRange.Prefix("consul/grows/")];
        long Index() => QueryIndex.Of(range, node.Node.PublishedState.Current);
        var created = (await node.Kv.PutAsync(new PutRequest { Key = B("consul/grows/a"), Value = B("1") })).Header.Revision;
        Assert.Equal(created, Index());
        var deleted = (await node.Kv.DeleteRangeAsync(new DeleteRangeRequest { Key = B("consul/grows/a") })).Header.Revision;
        Assert.Equal(deleted, Index());
        await node.Kv.CompactAsync(new CompactionRequest { Revision = deleted, Physical = true });
        Assert.Equal(deleted, Index());
    }
}
