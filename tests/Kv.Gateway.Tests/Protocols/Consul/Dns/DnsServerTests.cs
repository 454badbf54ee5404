using System.Net;
using System.Net.Sockets;
using DnsClient;
using DnsClient.Protocol;
using Kv.Gateway.Consul.Dns;
using Kv.Gateway.Tests.Services;
using Kv.Testing;
using Kv.Testing.Processes;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Consul.Dns;

/// <summary>Tests the DNS server from a resolver's side, with fixed names.</summary>
public sealed class DnsServerTests : IAsyncLifetime
{
    private static readonly IPEndPoint _any = new(IPAddress.Loopback, 0);
    private readonly DnsServer _server = Server(new FixedNames(), forwarder: null);

    public ValueTask InitializeAsync()
    {
        _server.Start();
        return ValueTask.CompletedTask;
    }

    public ValueTask DisposeAsync() => _server.DisposeAsync();

    [Fact]
    public async Task A_service_has_addresses_and_places()
    {
        var client = Client(_server);
        var all = await client.QueryAsync("Web.service.CONSUL", QueryType.A);
        Assert.Equal(["10.0.0.1", "10.0.0.2"], Addresses(all.Answers.ARecords()));
        var tagged = await client.QueryAsync("blue.web.service.dc1.consul", QueryType.A);
        Assert.Equal(["10.0.0.2"], Addresses(tagged.Answers.ARecords()));
        var ipv6 = await client.QueryAsync("web.service.consul", QueryType.AAAA);
        Assert.Equal(["fd00::1"], Addresses(ipv6.Answers.AaaaRecords()));

        var places = await client.QueryAsync("_web._tcp.service.consul", QueryType.SRV);
        Assert.Equal([80, 81, 82], Ports(places));
        var twice = await client.QueryAsync("twice.service.consul", QueryType.SRV);
        Assert.Equal([80, 81], Ports(twice));

        var second = places.Answers.SrvRecords().Single(static record => record.Port == 81);
        Assert.Equal(("0a000002.addr.dc1.consul.", 7), (second.Target.Value, (int)second.Weight));
        var additional = places.Additionals.ARecords().Where(record => record.DomainName.Equals(second.Target));
        Assert.Equal(["10.0.0.2"], Addresses(additional));
        var target = await client.QueryAsync("0a000002.addr.dc1.consul", QueryType.A);
        Assert.Equal(["10.0.0.2"], Addresses(target.Answers.ARecords()));
        var named = await client.QueryAsync("named.service.consul", QueryType.A);
        Assert.Equal("shop.example.", Assert.Single(named.Answers.CnameRecords()).CanonicalName.Value);

        static IEnumerable<string> Addresses(IEnumerable<DnsClient.Protocol.AddressRecord> records) =>
            records.Select(static record => $"{record.Address}").Order();

        static IEnumerable<int> Ports(IDnsQueryResponse response) => response.Answers.SrvRecords().Select(static record => (int)record.Port).Order();
    }

    [Fact]
    public async Task A_node_and_the_zone_have_records()
    {
        var client = Client(_server);
        var node = await client.QueryAsync("N1.node.consul", QueryType.ANY);
        Assert.Equal(
            ("10.0.0.9", "rack=7"), ($"{Assert.Single(node.Answers.ARecords()).Address}", Assert.Single(Assert.Single(node.Answers.TxtRecords()).Text)));
        var soa = await client.QueryAsync("consul", QueryType.SOA);
        Assert.Equal(
            ("ns.consul.", "hostmaster.consul."),
            (Assert.Single(soa.Answers.OfType<SoaRecord>()).MName.Value, soa.Answers.OfType<SoaRecord>().Single().RName.Value));
        var servers = await client.QueryAsync("consul", QueryType.NS);
        Assert.Equal("n1.node.dc1.consul.", Assert.Single(servers.Answers.NsRecords()).NSDName.Value);
        Assert.Single(servers.Additionals.ARecords());
    }

    /// <summary>A name without a record of the requested type is distinguished from a name that does not exist.</summary>
    [Theory]
    [InlineData("none.service.consul", QueryType.A, DnsHeaderResponseCode.NotExistentDomain)]
    [InlineData("red.web.service.consul", QueryType.A, DnsHeaderResponseCode.NotExistentDomain)]
    [InlineData("web.service.dc9.consul", QueryType.A, DnsHeaderResponseCode.NotExistentDomain)]
    [InlineData("web.consul", QueryType.A, DnsHeaderResponseCode.NotExistentDomain)]
    [InlineData("n1.node.consul", QueryType.AAAA, DnsHeaderResponseCode.NoError)]
    [InlineData("web.service.consul", QueryType.MX, DnsHeaderResponseCode.NoError)]
    [InlineData("example.com", QueryType.A, DnsHeaderResponseCode.Refused)]
    [InlineData("notconsul", QueryType.A, DnsHeaderResponseCode.Refused)]
    public async Task What_is_missing_is_told_apart(string name, QueryType type, DnsHeaderResponseCode code)
    {
        var answer = await Client(_server).QueryAsync(name, type);
        Assert.Equal((code, 0), (answer.Header.ResponseCode, answer.Answers.Count));
        Assert.Equal(code != DnsHeaderResponseCode.Refused, answer.Authorities.Any(static record => record.RecordType == ResourceRecordType.SOA));
    }

    /// <summary>A response that does not fit into one packet is sent over TCP. Compression pointers cannot refer to offsets beyond 16 KiB.</summary>
    [Fact]
    public async Task A_long_answer_comes_by_tcp()
    {
        var whole = await Client(_server).QueryAsync("many.service.consul", QueryType.SRV);
        Assert.Equal(
            (500, 500),
            (whole.Answers.Count,
                whole.Additionals.ARecords().Select(static record => record.DomainName.Value)
                    .Intersect(whole.Answers.SrvRecords().Select(static record => record.Target.Value)).Count()));
    }

    [Fact]
    public async Task Other_names_are_asked_of_the_servers_that_are_named()
    {
        var closed = new IPEndPoint(IPAddress.Loopback, FreePorts.Next());                 // refuses at once, so the next server is asked
        await using var front = Server(new FixedNames(), new DnsForwarder([closed, _server.Address], TimeProvider.System), "other");
        front.Start();
        Assert.Equal(2, (await Client(front).QueryAsync("web.service.consul", QueryType.A)).Answers.Count);
        Assert.Equal(500, (await Client(front).QueryAsync("many.service.consul", QueryType.SRV)).Answers.Count);
        await using var alone = Server(new FixedNames(), new DnsForwarder([], TimeProvider.System), "other");
        alone.Start();
        Assert.Equal(DnsHeaderResponseCode.ServerFailure, (await Client(alone).QueryAsync("web.service.consul", QueryType.A)).Header.ResponseCode);
    }

    [Fact]
    public async Task An_alias_in_the_zone_comes_with_its_address()
    {
        var client = Client(_server);
        var chain = await client.QueryAsync("chain.service.consul", QueryType.A);
        Assert.Equal(["alias.service.consul.", "N1.node.consul."], chain.Answers.CnameRecords().Select(static record => record.CanonicalName.Value));
        var address = Assert.Single(chain.Answers.ARecords());
        Assert.Equal(("N1.node.consul.", "10.0.0.9"), (address.DomainName.Value, $"{address.Address}"));
        Assert.Equal("10.0.0.9", $"{Assert.Single((await client.QueryAsync("alias.service.consul", QueryType.SRV)).Additionals.ARecords()).Address}");
        Assert.Single((await client.QueryAsync("chain.service.consul", QueryType.CNAME)).Answers);
        Assert.InRange((await client.QueryAsync("loop.service.consul", QueryType.A)).Answers.Count, 1, 4);
        Assert.Empty((await client.QueryAsync("loop.service.consul", QueryType.SRV)).Additionals.ARecords());
    }

    [Fact]
    public async Task An_alias_in_another_zone_is_resolved_by_the_forwarders()
    {
        await using var other = Server(new FixedNames(), forwarder: null, "other");
        other.Start();
        await using var front = Server(new FixedNames(), new DnsForwarder([other.Address], TimeProvider.System));
        front.Start();
        var answers = (await Client(front).QueryAsync("outside.service.consul", QueryType.A)).Answers;
        Assert.Equal(
            ["web.service.other. 10.0.0.1", "web.service.other. 10.0.0.2"],
            answers.ARecords().Select(static record => $"{record.DomainName} {record.Address}").Order());
        Assert.Single((await Client(front).QueryAsync("outside.service.consul", QueryType.AAAA)).Answers.AaaaRecords());
        Assert.Equal(500, (await Client(front).QueryAsync("crowd.service.consul", QueryType.A)).Answers.ARecords().Count());
        Assert.Single((await Client(front).QueryAsync("named.service.consul", QueryType.A)).Answers);      // the forwarder refuses this name
    }

    /// <summary>A connected socket receives only from the address that it has asked, as a resolver does.</summary>
    [Theory]
    [InlineData("web.service.consul")]
    [InlineData("forwarded.example")]
    public async Task A_server_on_all_addresses_answers_from_the_address_that_was_asked(string name)
    {
        var responder = new DnsResponder(new FixedNames(), "consul", "dc1", isForwarding: true, TimeProvider.System);
        await using var server = new DnsServer(
            new IPEndPoint(IPAddress.Any, 0), responder, new DnsForwarder([], TimeProvider.System), TimeProvider.System, NullLogger.Instance);
        server.Start();
        foreach (var address in OperatingSystem.IsLinux() ? (string[])["127.0.0.2", "127.0.0.3", "127.0.0.1"] : ["127.0.0.1"])
        {
            using var client = new UdpClient(new IPEndPoint(IPAddress.Loopback, 0));
            client.Connect(IPAddress.Parse(address), server.Address.Port);
            await client.SendAsync((byte[])[7, 7, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, .. DnsWriter.Encode(name)!, 0, 1, 0, 1]);
            Assert.Equal([7, 7], (await client.ReceiveAsync().WaitAsync(ServiceHost.Patience)).Buffer[..2]);
        }
    }

    /// <summary>The system chooses the port for TCP, regardless of UDP. With 500 of about 30,000 ports in use, several of these starts meet one.</summary>
    [Fact]
    public async Task Port_0_becomes_a_port_that_is_free_for_both_protocols()
    {
        var others = Enumerable.Range(0, 500).Select(static _ => new UdpClient(_any)).ToList();
        try
        {
            var taken = others.Select(static other => other.Client.LocalEndPoint).ToList();
            for (var start = 0; start < 400; start++)
            {
                await using var server = Server(new FixedNames(), forwarder: null);
                server.Start();
                Assert.DoesNotContain(server.Address, taken);
            }
        }
        finally
        {
            others.ForEach(static other => other.Dispose());
        }
    }

    /// <summary>The server's clock stands still, so no connection ends at its idle timeout.</summary>
    [Fact]
    [OnlyOn(Systems.Linux)]
    public async Task A_client_that_leaks_connections_is_refused_and_another_is_served()
    {
        var responder = new DnsResponder(new FixedNames(), "consul", "dc1", isForwarding: false, TimeProvider.System);
        await using var server = new DnsServer(_any, responder, forwarder: null, new FakeTimeProvider(), NullLogger.Instance);
        server.Start();
        var leaked = Enumerable.Range(0, 400).Select(static _ => new TcpClient(new IPEndPoint(IPAddress.Parse("127.0.0.2"), 0))).ToList();
        try
        {
            var answered = 0;
            foreach (var connection in leaked)
            {
                answered += await IsAnsweredAsync(connection, server) ? 1 : 0;
            }

            const int MaxConnections = 256, ReservedForOthers = MaxConnections / 4;
            Assert.Equal(MaxConnections - ReservedForOthers, answered);
            using var other = new TcpClient(_any);
            Assert.True(await IsAnsweredAsync(other, server));
        }
        finally
        {
            leaked.ForEach(static connection => connection.Dispose());
        }

        await Eventually.HoldsAsync(async () =>
        {
            using var again = new TcpClient(new IPEndPoint(IPAddress.Parse("127.0.0.2"), 0));
            return await IsAnsweredAsync(again, server);
        });
    }

    /// <summary>Connects and sends a query. Returns false if the server closes the connection instead of answering.</summary>
    private static async Task<bool> IsAnsweredAsync(TcpClient connection, DnsServer server)
    {
        byte[] query = [7, 7, 1, 0, 0, 1, 0, 0, 0, 0, 0, 0, .. DnsWriter.Encode("web.service.consul")!, 0, 1, 0, 1];
        try
        {
            await connection.ConnectAsync(server.Address);
            await connection.Client.SendAsync((byte[])[0, (byte)query.Length, .. query]);
            return await connection.Client.ReceiveAsync(new byte[1]).WaitAsync(ServiceHost.Patience) > 0;
        }
        catch (SocketException closed) when (closed.SocketErrorCode is SocketError.ConnectionReset or SocketError.Shutdown)
        {
            return false;
        }
    }

    private static DnsServer Server(IDnsNames names, DnsForwarder? forwarder, string zone = "consul") =>
        new(_any, new DnsResponder(names, zone, "dc1", forwarder is not null, TimeProvider.System), forwarder, TimeProvider.System, NullLogger.Instance);

    private static LookupClient Client(DnsServer server) => new(new LookupClientOptions(server.Address)
    {
        UseCache = false,
        Timeout = ServiceHost.Patience,
        Retries = 0,
        ThrowDnsErrors = false,
    });
}
