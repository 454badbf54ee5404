using System.Net;
using System.Text.Json.Nodes;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Testing;
using Xunit;
using static Kv.Gateway.Tests.Services.NodeHost;

namespace Kv.Gateway.Tests.Consul.Catalog;

/// <summary>Tests services, checks and health through the API of a real member. The responses were compared with those of Consul 1.7.3.</summary>
public sealed class CatalogTests(ConsulApiTests.Host node) : IClassFixture<ConsulApiTests.Host>
{
    private const string Passing = "passing", Warning = "warning", Critical = "critical";

    [Fact]
    public async Task A_registered_service_is_found_with_its_checks_until_it_is_deregistered()
    {
        await PutAsync("agent/service/register", """
            {"ID": "web-1", "Name": "Web", "Tags": ["v1", "Blue"], "Address": "10.0.0.5", "Port": 8080, "Meta": {"secure": "true"},
             "check": {"ttl": "30s", "deregister_critical_service_after": "90m", "Notes": "beats"}}
            """);
        var found = (await GetAsync("health/service/web?tag=blue&tag=v1"))!.AsArray().Single()!;
        Assert.Equal(("web-1", 8080, "default"), ((string)found["Service"]!["ID"]!, (int)found["Service"]!["Port"]!, (string)found["Node"]!["Node"]!));
        Assert.Equal([("serfHealth", Passing), ("service:web-1", Critical)], Statuses(found["Checks"]!));
        Assert.Empty((await GetAsync("health/service/web?passing"))!.AsArray());
        Assert.Empty((await GetAsync("health/service/web?tag=v2"))!.AsArray());
        await PutAsync("agent/check/pass/service:web-1?note=fine");
        Assert.Single((await GetAsync("health/service/web?passing"))!.AsArray());
        Assert.Equal("fine", (string)(await GetAsync("agent/checks"))!["service:web-1"]!["Output"]!);
        Assert.Equal(["Blue", "v1"], (await GetAsync("catalog/services"))!["Web"]!.AsArray().Select(static tag => (string)tag!).Order(StringComparer.Ordinal));
        Assert.Single(
            (await GetAsync("catalog/service/web?filter=" + Uri.EscapeDataString("ServiceMeta.secure == \"true\" and ServicePort == 8080")))!.AsArray());

        await PutAsync("agent/service/register", """{"ID": "web-1", "Name": "Site", "Port": 1}""");
        Assert.Empty((await GetAsync("catalog/service/web"))!.AsArray());
        Assert.Equal("web-1", (string)(await GetAsync("catalog/service/site"))!.AsArray().Single()!["ServiceID"]!);
        await PutAsync("agent/service/deregister/web-1");
        Assert.Equal(0, node.Node.PublishedState.Current.Kv.Count(Kv.Actors.Model.KeyRange.Prefix("consul/service/site/")));
        Assert.DoesNotContain("service:web-1", await node.Consul.GetStringAsync("/v1/agent/checks"), StringComparison.Ordinal);
    }

    /// <summary>A heartbeat renews a lease; only a change of status is written.</summary>
    [Fact]
    public async Task A_report_that_changes_nothing_writes_nothing()
    {
        const string service = """{"Name": "beat", "Port": 1, "Check": {"TTL": "30s"}}""";
        await PutAsync("agent/service/register", service);
        await PutAsync("agent/check/pass/service:beat");
        await Eventually.ReturnsAsync(() => Published("beat"), static address => address is not null);
        var revision = node.Node.PublishedState.Current.Kv.CurrentRevision;
        await PutAsync("agent/check/pass/service:beat");
        await PutAsync("agent/check/pass/service:beat?note=12:00:01");
        await PutAsync("agent/service/register", service);
        Assert.Equal(revision, node.Node.PublishedState.Current.Kv.CurrentRevision);
        await PutAsync("agent/check/warn/service:beat");
        Assert.NotEqual(revision, node.Node.PublishedState.Current.Kv.CurrentRevision);
        Assert.Equal([("service:beat", Warning)], Statuses((await GetAsync("health/checks/beat"))!));
    }

    [Fact]
    public async Task Without_reports_a_service_turns_critical_and_is_no_longer_found_by_kv_client()
    {
        await PutAsync("agent/service/register", """{"Name": "fades", "Address": "10.0.0.7", "Port": 5, "Check": {"TTL": "1s", "Status": "passing"}}""");
        await Eventually.ReturnsAsync(() => Published("fades"), static address => address == "10.0.0.7:5");
        await Eventually.ReturnsAsync(
            async () => Statuses((await GetAsync("health/checks/fades"))!).Single(), static check => check == ("service:fades", Critical));
        Assert.Equal("TTL expired", (string)(await GetAsync("agent/checks"))!["service:fades"]!["Output"]!);
        await Eventually.ReturnsAsync(() => Published("fades"), static address => address is null);
        await PutAsync("agent/check/pass/service:fades");
        await Eventually.ReturnsAsync(() => Published("fades"), static address => address is not null);
        await PutAsync("agent/service/deregister/fades");      // its next expiry would change the revision during another test
    }

    /// <summary>A service that Kv.Client registers, or any key in the same layout, is also a Consul service.</summary>
    [Fact]
    public async Task A_service_of_kv_client_is_found()
    {
        await node.Kv.PutAsync(new PutRequest { Key = B("services/orders/7a3"), Value = B("https://10.0.0.9:8443") });
        await node.Kv.PutAsync(new PutRequest { Key = B("services/orders/bad"), Value = B("no address") });
        var found = (await GetAsync("health/service/orders?passing"))!.AsArray().Single()!["Service"]!;
        Assert.Equal(
            ("7a3", "10.0.0.9", 8443, "true"), ((string)found["ID"]!, (string)found["Address"]!, (int)found["Port"]!, (string)found["Meta"]!["secure"]!));
        Assert.True((await GetAsync("catalog/services"))!.AsObject().ContainsKey("orders"));
        Assert.Equal("orders", (string)(await GetAsync($"catalog/node/{ServiceCatalog.PlainNode}"))!["Services"]!["7a3"]!["Service"]!);
    }

    [Fact]
    public async Task Maintenance_takes_a_service_off_the_list()
    {
        await PutAsync("agent/service/register", """{"Name": "fixed", "Port": 1}""");
        await PutAsync("agent/service/maintenance/fixed?enable=true&reason=disk");
        Assert.Empty((await GetAsync("health/service/fixed?passing"))!.AsArray());
        using (var health = await node.Consul.GetAsync(new Uri("/v1/agent/health/service/id/fixed?format=text", UriKind.Relative)))
        {
            Assert.Equal((HttpStatusCode.ServiceUnavailable, "maintenance"), (health.StatusCode, await health.Content.ReadAsStringAsync()));
        }

        await PutAsync("agent/service/maintenance/fixed?enable=false");
        Assert.Single((await GetAsync("health/service/fixed?passing"))!.AsArray());
    }

    [Fact]
    public async Task A_node_without_an_agent_is_registered_and_removed_with_its_services()
    {
        await PutAsync("catalog/register", """
            {"Node": "ext", "Address": "192.0.2.10", "NodeMeta": {"rack": "7"}, "Service": {"Service": "db", "Port": 5432, "Tags": ["main"]},
             "Check": {"Name": "db up", "Status": "passing", "ServiceID": "db"}}
            """);
        Assert.Equal("ext", (string)(await GetAsync("catalog/nodes?node-meta=rack:7"))!.AsArray().Single()!["Node"]!);
        Assert.Equal([("db up", Passing)], Statuses((await GetAsync("health/service/db?passing"))!.AsArray().Single()!["Checks"]!));
        Assert.Contains(("db up", Passing), Statuses((await GetAsync("health/state/passing"))!));
        await PutAsync("catalog/deregister", """{"Node": "ext"}""");
        Assert.Null(await GetAsync("catalog/node/ext"));
        Assert.Empty((await GetAsync("catalog/service/db"))!.AsArray());
        Assert.Equal(0, node.Node.PublishedState.Current.Kv.Count(Kv.Actors.Model.KeyRange.Prefix("consul/id/ext/")));
    }

    /// <summary>A client may call each member in turn. Only a service without its own address belongs to the member that was called.</summary>
    [Fact]
    public async Task A_service_that_another_member_knows_is_not_registered_twice()
    {
        await node.Kv.PutAsync(
            new PutRequest
            {
                Key = B("consul/node/other/"),
                Value = B("""{"Name": "other", "Address": "10.9.9.9", "Checks": [{"Id": "serfHealth", "Name": "", "Type": "", "Ttl": "00:00:15"}]}"""),
            });
        await PutAsync("catalog/register", """{"Node": "other", "SkipNodeUpdate": true, "Service": {"Service": "consul"}}""");
        await PutAsync("catalog/register", """{"Node": "other", "SkipNodeUpdate": true, "Service": {"Service": "moves", "Address": "10.0.0.5", "Port": 80}}""");
        await PutAsync("agent/service/register", """{"Name": "moves", "Address": "10.0.0.5", "Port": 80, "Check": {"TTL": "30s"}}""");
        await PutAsync("agent/check/pass/service:moves");
        var found = (await GetAsync("health/service/moves?passing"))!.AsArray().Single()!;
        Assert.Equal("other", (string)found["Node"]!["Node"]!);
        await PutAsync("agent/service/register", """{"Name": "moves", "Address": "10.0.0.6", "Port": 80}""");
        Assert.Equal(2, (await GetAsync("catalog/service/moves"))!.AsArray().Count);
        await PutAsync("catalog/deregister", """{"Node": "other"}""");
    }

    /// <summary>A blocking query for one service does not return when another service changes.</summary>
    [Fact]
    public async Task A_health_query_waits_for_its_service_only()
    {
        await PutAsync("agent/service/register", """{"Name": "awaited", "Port": 1}""");
        using var first = await node.Consul.GetAsync(new Uri("/v1/health/service/awaited", UriKind.Relative));
        var index = first.Headers.GetValues("X-Consul-Index").Single();
        var waiting = node.Consul.GetStringAsync($"/v1/health/service/awaited?index={index}&wait=1m");
        await PutAsync("agent/service/register", """{"Name": "other", "Port": 1}""");
        await PutAsync("agent/service/deregister/other");
        Assert.False(waiting.IsCompleted);
        await PutAsync("agent/service/register", """{"Name": "awaited", "Port": 2}""");
        Assert.Contains("\"Port\":2", await waiting, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("agent/service/register", """{"Port": 1}""", 400, "Missing service name")]
    [InlineData("agent/service/register", """{"Name":""", 400, "Request decode failed: unexpected EOF")]
    [InlineData("agent/service/register", """{"Name": "x", "Bogus": 1}""", 400, "Request decode failed: json: unknown field \"Bogus\"")]
    [InlineData(
        "agent/service/register", """{"Name": "x", "Check": {"HTTP": "http://a"}}""", 400,
        "Invalid check: Interval must be > 0 for Script, HTTP, or TCP checks")]
    [InlineData(
        "agent/service/register", """{"Name": "x", "Meta": {"a b": "c"}}""", 400,
        "Invalid Service Meta: Couldn't load metadata pair ('a b', 'c'): Key contains invalid characters")]
    [InlineData("agent/service/register", """{"Name": "x", "Weights": {"Passing": -1}}""", 400, "Invalid Weights: Passing must be greater than 0")]
    [InlineData("agent/check/register", """{"TTL": "10s"}""", 400, "Missing check name")]
    [InlineData("agent/check/register", """{"Name": "x", "TTL": "abc"}""", 400, "Request decode failed: time: invalid duration abc")]
    [InlineData("agent/check/register", """{"Name": "x", "TTL": "10s", "ServiceID": "none"}""", 500, "ServiceID \"none\" does not exist")]
    [InlineData("agent/check/register", """{"Name": "x", "TTL": "10s", "Status": "odd"}""", 400, "Bad check status")]
    [InlineData("agent/check/pass/none", "", 500, "CheckID \"none\" does not have associated TTL")]
    [InlineData("agent/check/update/none", """{"Status": "bad"}""", 400, "Invalid check status: 'bad'")]
    [InlineData("agent/service/maintenance/none?enable=true", "", 404, "No service registered with ID \"none\"")]
    [InlineData("catalog/register", """{"Node": "a"}""", 500, "Must provide address if SkipNodeUpdate is not set")]
    [InlineData("catalog/register", """{"Node": "a", "Address": "b", "Datacenter": "dc9"}""", 500, "No path to datacenter")]
    public async Task Mistakes_are_refused_in_consuls_words(string path, string body, int status, string text)
    {
        using var response = await node.Consul.PutAsync(new Uri($"/v1/{path}", UriKind.Relative), new StringContent(body));
        Assert.Equal((status, text), ((int)response.StatusCode, await response.Content.ReadAsStringAsync()));
    }

    private static IEnumerable<(string Id, string Status)> Statuses(JsonNode checks) =>
        checks.AsArray().Select(static check => ((string)check!["CheckID"]!, (string)check["Status"]!));

    /// <summary>The address under which Kv.Client's discovery finds a service; null if it does not.</summary>
    private Task<string?> Published(string service) => Task.FromResult(
        node.Node.PublishedState.Current.Kv.Get(CatalogKeys.Bytes(CatalogKeys.Published(service, "default", service)))?.ReadValue() is { } address
            ? CatalogKeys.Text(address.Span)
            : null);

    private Task<JsonNode?> GetAsync(string path) => node.Consul.GetFromJsonAsync<JsonNode>($"/v1/{path}");

    private async Task PutAsync(string path, string body = "")
    {
        using var response = await node.Consul.PutAsync(new Uri($"/v1/{path}", UriKind.Relative), new StringContent(body));
        Assert.True(response.IsSuccessStatusCode, $"{path}: {response.StatusCode} {await response.Content.ReadAsStringAsync()}");
    }
}
