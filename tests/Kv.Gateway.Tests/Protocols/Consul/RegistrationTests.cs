using System.Text;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Gateway.Auth;
using Kv.Gateway.Consul.Catalog;
using Kv.Gateway.Consul.Health;
using Kv.Gateway.Consul.Requests;
using Kv.Gateway.Tests.Logging;
using Microsoft.AspNetCore.Http;
using Xunit;

namespace Kv.Gateway.Tests.Consul;

/// <summary>Tests what a registration stores, reports and logs.</summary>
public sealed class RegistrationTests(ConsulApiTests.Host node) : IClassFixture<ConsulApiTests.Host>
{
    private const string Service = "agent/service/register", Catalog = "catalog/register";

    [Theory]
    [InlineData("tcp", ":8081", "localhost:8081")]
    [InlineData("tcp", "0.0.0.0:8081", "127.0.0.1:8081")]
    [InlineData("tcp", "[::1]:http", "[::1]:80")]
    [InlineData("grpc", "[::]:8081/a", "localhost:8081/a")]
    [InlineData("http", "http://u:p@:8081/a:b", "http://u:p@localhost:8081/a:b")]
    [InlineData("http", "https://[::]?a", "https://localhost?a")]
    [InlineData("http", "http://0.0.0.0", "http://127.0.0.1")]
    [InlineData("http", "http:///a", "http:///a")]
    [InlineData("tcp", "web.invalid:http", "web.invalid:http")]
    public void A_target_on_this_machine_names_a_loopback_host(string type, string given, string stored) =>
        Assert.Equal(stored, CheckUrl.WithExplicitLoopback(new CheckDefinition("c", "c", type, Target: given)).Target);

    [Fact]
    public async Task Both_kinds_of_registration_store_the_loopback_host()
    {
        var port = node.Consul.BaseAddress!.Port;
        await SendAsync("PUT", Service, $"{{'Name':'local','Check':{{'TCP':':{port}','Interval':'1h'}}}}");
        await SendAsync("PUT", "agent/check/register", $"{{'Name':'second','ServiceID':'local','TCP':':{port}','Interval':'1h'}}");
        var checks = new ServiceCatalog(node.Node.PublishedState.Current.Kv).Service("local").Single().Definitions;
        Assert.Equal([$"localhost:{port}", $"localhost:{port}"], checks.Select(static check => check.Target));
    }

    [Theory]
    [InlineData("PUT", Service, "{'Name':'web','ID':'web-1','Check':{'ServiceID':'web','TTL':'10s'}}", "ServiceID")]
    [InlineData("PUT", Service, "{'Name':'php','TaggedAddresses':[],'Check':{'Header':[],'TTL':'10s'}}", "")]
    [InlineData("PUT", Catalog, "{'Node':'n','Address':'a','Check':{'Name':'c','ExposedPort':1,'Definition':{'TTL':'1s'}}}", "ExposedPort,TTL")]
    [InlineData("GET", "catalog/services?near=_agent", "", "near")]
    [InlineData("GET", "catalog/service/web?passing=false&connect=false&relay-factor=1", "", "relay-factor")]
    [InlineData("PUT", "kv/harmless?raw&recurse", "1", "raw,recurse")]
    [InlineData("GET", "kv/?keys&flags=1&cas=1", "", "flags,cas")]
    public async Task A_harmless_request_that_the_first_release_accepted_succeeds(string method, string path, string body, string ignored)
    {
        var answer = await SendAsync(method, path, body);
        Assert.Equal((200, ignored), (answer.Status, answer.Ignored));
    }

    [Fact]
    public async Task Repeated_registrations_cannot_exceed_the_limit_of_checks()
    {
        const string start = "{'Node':'default','SkipNodeUpdate':true,'Service':{'Service':'full'},'Checks':[";
        var checks = Enumerable.Range(0, CheckLimits.MaxChecks).Select(static i => $"{{'Name':'{i}','ServiceID':'full'}}");
        Assert.Equal(200, (await SendAsync("PUT", Catalog, start + string.Join(',', checks) + "]}")).Status);
        foreach (var (path, body) in new[]
        {
            (Catalog, start + "{'Name':'more','ServiceID':'full'}]}"), (Service, "{'Name':'full','Check':{'TTL':'1h'}}"),
            ("agent/check/register", "{'Name':'more','ServiceID':'full','TTL':'1h'}"),
        })
        {
            Assert.Equal((400, "Invalid check: the node or service would have too many checks (1001 > 1000)", ""), await SendAsync("PUT", path, body));
        }

        Assert.Equal(200, (await SendAsync("PUT", Catalog, start + "{'Name':'1','ServiceID':'full','Status':'passing'}]}")).Status);
        Assert.Equal(200, (await SendAsync("PUT", "agent/service/maintenance/full?enable=true", "")).Status);
        Assert.Equal(200, (await SendAsync("PUT", Service + "?replace-existing-checks", "{'Name':'full','Check':{'TTL':'1h'}}")).Status);
    }

    [Theory]
    [InlineData("agent/service/deregister/leased", "")]
    [InlineData("agent/check/deregister/service:leased", "")]
    [InlineData(Service, "{'Name':'leased','Check':{'TTL':'23h'}}")]
    [InlineData(Service + "?replace-existing-checks", "{'Name':'leased'}")]
    [InlineData("catalog/deregister", "{'Node':'default','ServiceID':'leased'}")]
    public async Task A_ttl_check_that_is_removed_or_replaced_leaves_no_lease(string path, string body)
    {
        var (lease, again) = (await RegisterAsync(), await RegisterAsync());
        Assert.Equal(lease, again);
        Assert.Equal(200, (await SendAsync("PUT", path, body)).Status);
        Assert.DoesNotContain(node.Node.PublishedState.Current.Leases.InOrder(), known => known.Id == lease);

        async Task<Actors.Model.LeaseId> RegisterAsync()
        {
            await SendAsync("PUT", Service, "{'Name':'leased','Check':{'TTL':'24h'}}");
            return new ServiceCatalog(node.Node.PublishedState.Current.Kv).Service("leased").Single().Checks.Single().Lease;
        }
    }

    [Theory]
    [InlineData("http://token@h/a?a=b c&key=SECRET", "http://***@h/a?***")]
    [InlineData("http://u:p@h?a@b", "http://u:***@h?***")]
    [InlineData("h:80/service", "h:80/service")]
    public void The_output_of_a_check_has_neither_credentials_nor_a_query(string target, string shown) => Assert.Equal(shown, CheckUrl.Redact(target));

    [Fact]
    public async Task A_second_instance_with_the_same_id_is_logged_once()
    {
        const string warning = "another machine has registered this service id; if the client's address has changed, deregister the old instance";
        using var stopping = new CancellationTokenSource();
        using var lines = new LineCount();
        var routes = new ConsulRoutes();
        var store = new ConsulStore(() => node.Node, () => new Authenticator(node.Node, TimeProvider.System), TimeProvider.System, stopping.Token);
        new AgentServiceEndpoints(store, lines).AddTo(routes);
        foreach (var (machine, warnings) in new[] { ("10.0.0.1", 0), ("10.0.0.1", 0), ("10.0.0.2", 1), ("10.0.0.2", 1) })
        {
            var http = new DefaultHttpContext { Request = { Method = "PUT", Body = new MemoryStream("""{"Name": "moved"}"""u8.ToArray()) } };
            http.Request.Headers["X-Forwarded-For"] = machine;
            var route = routes.Find("/v1/" + Service)!;
            await route.Handler(new ConsulRequest(http, RequestTarget.Read(route.Path)!, route.Path.Length));
            Assert.Equal(warnings, lines.Of(warning));
        }

        await stopping.CancelAsync();
    }

    private async Task<(int Status, string Body, string Ignored)> SendAsync(string method, string path, string body)
    {
        using var request = new HttpRequestMessage(new HttpMethod(method), $"/v1/{path}");
        request.Content = body.Length == 0 ? null : new StringContent(body.Replace('\'', '"'), Encoding.UTF8);
        using var response = await node.Consul.SendAsync(request);
        var ignored = response.Headers.TryGetValues(ConsulRequest.IgnoredHeader, out var names) ? string.Join(',', names) : "";
        return ((int)response.StatusCode, await response.Content.ReadAsStringAsync(), ignored);
    }
}
