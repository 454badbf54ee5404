using System.Net;
using System.Text.Json.Nodes;
using DnsClient;
using Kv.Gateway.Tests.Services;
using Xunit;

namespace Kv.Gateway.Tests.Consul.Dns;

/// <summary>Resolves the registrations of a real member.</summary>
public sealed class CatalogNamesTests(ConsulApiTests.Host node) : IClassFixture<ConsulApiTests.Host>
{
    [Fact]
    public async Task Aliases_tagged_addresses_named_ports_and_reverse_names_resolve()
    {
        await RegisterAsync("""
            {"Node": "m1", "Address": "192.0.2.1", "TaggedAddresses": {"lan_ipv6": "2001:db8::1"}, "Service": {"Service": "alias", "Address": "m1.node.consul"}}
            """);
        await RegisterAsync("""
            {"Node": "m2", "Address": "192.0.2.2",
             "Service": {"Service": "Api", "Address": "2001:db8::3", "TaggedAddresses": {"lan_ipv4": {"Address": "192.0.2.3"}},
                         "Ports": [{"Name": "http", "Port": 80, "Default": true}, {"Name": "Admin", "Port": 81}]}}
            """);
        var port = (int)(await node.Consul.GetFromJsonAsync<JsonNode>("/v1/agent/self"))!["DebugConfig"]!["DNSPort"]!;
        var dns = new LookupClient(new LookupClientOptions(new IPEndPoint(IPAddress.Loopback, port)) { UseCache = false, Timeout = ServiceHost.Patience });
        Assert.Equal("192.0.2.1", $"{(await dns.QueryAsync("alias.service.consul", QueryType.A)).Answers.ARecords().Single().Address}");
        Assert.Equal("2001:db8::1", $"{(await dns.QueryAsync("alias.service.consul", QueryType.AAAA)).Answers.AaaaRecords().Single().Address}");
        Assert.Equal("192.0.2.3", $"{(await dns.QueryAsync("api.service.default.ns.dc1.dc.consul", QueryType.A)).Answers.ARecords().Single().Address}");
        Assert.Empty((await dns.QueryAsync("api.service.other.ns.consul", QueryType.A)).Answers);
        Assert.Equal(80, (await dns.QueryAsync("api.service.consul", QueryType.SRV)).Answers.SrvRecords().Single().Port);
        Assert.Equal(81, (await dns.QueryAsync("admin.port.api.service.consul", QueryType.SRV)).Answers.SrvRecords().Single().Port);
        Assert.Equal("m2.node.dc1.consul.", await ReverseAsync("192.0.2.2"));
        Assert.Equal("api.service.consul.", await ReverseAsync("2001:db8::3"));
        Assert.Null(await ReverseAsync("192.0.2.99"));

        async Task<string?> ReverseAsync(string address) =>
            (await dns.QueryReverseAsync(IPAddress.Parse(address))).Answers.PtrRecords().SingleOrDefault()?.PtrDomainName.Value;
    }

    private async Task RegisterAsync(string body)
    {
        using var response = await node.Consul.PutAsync(new Uri("/v1/catalog/register", UriKind.Relative), new StringContent(body));
        response.EnsureSuccessStatusCode();
    }
}
