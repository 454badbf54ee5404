using System.Collections.Concurrent;
using System.Net;
using Akka.Actor;
using Akka.Cluster;
using Akka.Configuration;
using Akka.Event;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Kv.Client.Testing;
using Kv.Hosting;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

/// <summary>Tests the addresses of <c>WithKvCluster</c>. <see cref="TemplateTests"/> runs nodes in separate networks.</summary>
public sealed class NodeAddressTests
{
    [Theory]
    [InlineData("", "", "", "10.0.0.7:0", "10.0.0.7:0")]
    [InlineData("http://0.0.0.0:4053", "", "", "0.0.0.0:4053", "10.0.0.7:0")]
    [InlineData("http://+:4053", "", "", "0.0.0.0:4053", "10.0.0.7:0")]
    [InlineData("http://[::]:4053", "", "", "[::]:4053", "10.0.0.7:0")]
    [InlineData("http://shop-1:4053", "", "", "0.0.0.0:4053", "shop-1:0")]
    [InlineData("", "http://[fd00::1]:4053", "", "[::]:4053", "[fd00::1]:4053")]
    [InlineData("http://10.0.0.8:4053", "http://outside:14053", "", "10.0.0.8:4053", "outside:14053")]
    [InlineData("", "", "hostname = 0.0.0.0, port = 4053, public-hostname = outside, public-port = 14053", "0.0.0.0:4053", "outside:14053")]
    [InlineData("", "", "hostname = localhost, port = 0, maximum-frame-size = 1MiB, tcp-nodelay = on", "127.0.0.1:0", "localhost:0")]
    [InlineData("", "", "hostname = \"::\", port = 2552", "[::]:2552", "10.0.0.7:0")]
    public void The_settings_give_a_listening_and_an_advertised_address(string address, string publicAddress, string tcp, string listen, string advertised)
    {
        var endpoint = Resolve(new KvClusterOptions { Address = address, PublicAddress = publicAddress }, tcp);
        Assert.Equal(listen, endpoint.Listen.Authority);
        Assert.Equal(advertised, endpoint.Advertised.Authority);
    }

    [Theory]
    [InlineData("10.0.0.8:4053", "", "", "must be http://HOST:PORT")]
    [InlineData("http://0.0.0.0", "", "", "must be http://HOST:PORT")]
    [InlineData("", "http://0.0.0.0:4053", "", "is a wildcard")]
    [InlineData("http://a:1", "https://b:1", "", "both be http")]
    [InlineData("http://a:1", "", "port = 2", "set only one of them")]
    [InlineData("", "", "port = 70000", "tcp.port is")]
    [InlineData("", "", "hostname = \"a b\"", "tcp.hostname is")]
    [InlineData("", "", "enable-ssl = on", "enable-ssl does not apply")]
    [InlineData("", "", "backlog = 1", "backlog does not apply")]
    [InlineData("", "", "maximum-frame-size = 3MiB", "at most 2162688 bytes")]
    public void A_setting_that_cannot_be_honoured_is_refused(string address, string publicAddress, string tcp, string reason)
    {
        var refusal = Assert.ThrowsAny<Exception>(() => Resolve(new KvClusterOptions { Address = address, PublicAddress = publicAddress }, tcp));
        Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_refusal_fails_the_start_of_a_joined_and_of_an_embedded_node()
    {
        await using var server = await KvTestServer.StartAsync();
        var joined = await Assert.ThrowsAsync<MisconfiguredException>(() => TestHost.StartAsync(akka => akka
            .WithKvCluster(server.Url).AddHocon("akka.remote.dot-netty.tcp.maximum-frame-size = 3MiB", HoconAddMode.Prepend)));
        Assert.Contains("2162688", joined.Message, StringComparison.Ordinal);
        var embedded = await Assert.ThrowsAsync<MisconfiguredException>(() => TestHost.StartAsync(static akka =>
            new TestMember().AddTo(akka, "kv.akka.cluster = on").WithRemoting("127.0.0.1", FreePorts.Next())));
        Assert.Contains("kv.peer.advertise-urls", embedded.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_node_that_cannot_join_is_unhealthy_and_names_the_address_and_the_setting()
    {
        await using var server = await KvTestServer.StartAsync();
        var closed = FreePorts.Next();
        var warnings = new ConcurrentQueue<string>();
        await using var first = await StartAtClosedPortAsync();
        await first.HealthHasAsync("kv-cluster", "Healthy");
        Assert.Equal(closed, Cluster.Get(first.System).SelfAddress.Port);
        await Eventually.HoldsAsync(() => warnings.Any(line => line.Contains($"its own public address 127.0.0.1:{closed}", StringComparison.Ordinal)));

        await using var second = await TestHost.StartAsync(akka => akka.WithKvCluster(server.Url));
        Assert.StartsWith("Unhealthy", await second.HealthAsync("kv-cluster"), StringComparison.Ordinal);
        Assert.Matches("^Unhealthy.*PublicAddress", await second.HealthHasAsync("kv-cluster", $"cannot reach 127.0.0.1:{closed}"));

        // The long lease keeps the first node from being evicted on a busy machine, because its advertised port refuses connections.
        Task<TestHost> StartAtClosedPortAsync() => TestHost.StartAsync(akka => akka
            .WithActors((system, _) => system.EventStream.Subscribe(system.ActorOf(Props.Create(() => new Recorder(warnings))), typeof(Warning)))
            .WithKvCluster(new KvClusterOptions { Endpoints = [server.Url], Lease = TimeSpan.FromSeconds(300) })
            .WithRemoting("127.0.0.1", FreePorts.Next(), "127.0.0.1", closed));
    }

    private static NodeEndpoint Resolve(KvClusterOptions options, string tcp)
    {
        var remoting = RemotingSettings.Read(ConfigurationFactory.ParseString($"{RemotingSettings.Section} {{ {tcp} }}"), maxBytes: 2_162_688);
        return NodeEndpoint.Resolve(options, remoting, static _ => IPAddress.Parse("10.0.0.7"));
    }

    private sealed class Recorder : ReceiveActor
    {
        public Recorder(ConcurrentQueue<string> warnings) => Receive<Warning>(warning => warnings.Enqueue($"{warning.Message}"));
    }
}
