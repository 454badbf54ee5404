using System.Net;
using DnsClient;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Tests.Services;
using Xunit;

namespace Kv.Gateway.Tests.Consul;

/// <summary>Tests that Consul's listeners are protected like the client port.</summary>
public sealed class ConsulProtectionTests
{
    [Fact]
    public async Task Only_the_probe_of_the_leader_answers_a_deleted_user()
    {
        await using var host = await CertifiedHost.StartAsync();
        await host.Member.AddUserAsync("gone", "consul/");
        Assert.Equal(HttpStatusCode.OK, await host.GetFromConsulAsync("gone", "status/peers"));

        await host.Member.Auth.UserDeleteAsync(new AuthUserDeleteRequest { Name = "gone" }, await host.Member.RootAsync());

        foreach (var path in (string[])["status/peers", "catalog/datacenters", "agent/self", "kv/?keys"])
        {
            Assert.Equal((path, HttpStatusCode.Forbidden), (path, await host.GetFromConsulAsync("gone", path)));
        }

        Assert.Equal(HttpStatusCode.OK, await host.GetFromConsulAsync("gone", "status/leader"));
    }

    [Theory]
    [InlineData("", DnsHeaderResponseCode.Refused)]
    [InlineData("kv.consul.dns-user = dns", DnsHeaderResponseCode.NoError)]
    public async Task With_client_certificates_DNS_answers_only_for_its_user(string hocon, DnsHeaderResponseCode expected)
    {
        await using var host = await CertifiedHost.StartAsync(hocon);
        var client = new LookupClient(new LookupClientOptions(host.Dns) { Timeout = ServiceHost.Patience, Retries = 0, UseTcpOnly = true });

        var response = await client.QueryAsync("consul", QueryType.SOA);

        Assert.Equal(expected, response.Header.ResponseCode);
    }
}
