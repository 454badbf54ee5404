using System.Net.Sockets;
using Akka.Actor;
using Akka.Hosting;
using Akka.Streams.Dsl;
using Kv.Actors.Extensions;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Settings;
using Kv.Hosting;
using Kv.Testing;
using Kv.Testing.Processes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

/// <summary>Tests a member inside an application's own host.</summary>
public sealed class HostingTests : IDisposable
{
    private readonly string _dir = Directory.CreateTempSubdirectory("kv-hosting-").FullName;
    private readonly int _port = FreePorts.Next();
    private readonly int _peerPort = FreePorts.Next();

    public void Dispose() => Directory.Delete(_dir, recursive: true);

    internal string Url => $"http://127.0.0.1:{_port}";

    internal IHost Build(Action<AkkaConfigurationBuilder>? more = null, string hocon = "")
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Services.AddHealthChecks();
        builder.Services.AddAkka("shop", akka =>
        {
            akka.WithKvNode($$"""
                kv.data-dir = {{HoconText.Quote(_dir)}}
                kv.client { listen-urls = ["{{Url}}"], advertise-urls = ["{{Url}}"] }
                kv.peer { listen-urls = ["http://127.0.0.1:{{_peerPort}}"], advertise-urls = ["http://127.0.0.1:{{_peerPort}}"] }
                kv.persistence.journal.first-segment-bytes = 64 KiB
                {{hocon}}
                """);
            more?.Invoke(akka);
        });
        return builder.Build();
    }

    [Fact]
    public async Task A_client_talks_to_a_member_in_an_application_s_host_beside_the_application_s_actors()
    {
        for (var run = 1; run <= 2; run++)                     // the second run uses the data of the first
        {
            using var host = Build(static akka => akka.WithActors(static (system, _) =>
            {
                var kv = KvNode.Of(system).Context;
                system.ActorOf(Props.Create(() => new AuditTrail(kv)), "audit");
            }));
            await host.StartAsync();
            await using var client = new Client.KvClient(Url);
            await client.PutAsync("config/color", $"red {run}");
            var kv = KvNode.Of(host.Services.GetRequiredService<ActorSystem>()).Context;
            var audited = await kv.Changes(KeyRange.Prefix("audit/"), from: 1).Skip(run - 1)
                .RunWith(Sink.First<KvUpdate>(), kv.Materializer).WaitAsync(PatientTestKit.Patience);
            Assert.Equal($"red {run}", ((KvChanges)audited).Items[0].Value.ToString());
            Assert.NotEmpty(await client.ListAsync(Client.KvRange.Prefix("audit/")));
            var health = await host.Services.GetRequiredService<HealthCheckService>().CheckHealthAsync();
            Assert.Equal(HealthStatus.Healthy, health.Entries.Single(static entry => entry.Key.EndsWith("kv-node", StringComparison.Ordinal)).Value.Status);
            await host.StopAsync();
        }
    }

    [Fact]
    public async Task The_actors_of_an_application_in_an_Akka_cluster_keep_the_priority_of_the_process()
    {
        using var host = Build(hocon: "kv.akka.cluster = on");
        await host.StartAsync();
        var actor = host.Services.GetRequiredService<ActorSystem>().ActorOf(Props.Create(static () => new NiceReader()));
        Assert.Equal(NiceReader.Read("/proc/self/stat"), await actor.Ask<string>("/proc/thread-self/stat", PatientTestKit.Patience));
        await host.StopAsync();
    }

    [Fact]
    public async Task A_stopping_host_answers_the_calls_in_flight_and_closes_its_ports()
    {
        using var host = Build();
        await host.StartAsync();
        using var client = new HttpClient { BaseAddress = new Uri(Url) };
        Assert.Equal("{\"health\":\"true\",\"reason\":\"\"}", await client.GetStringAsync("/health"));
        using var watch = await client.SendAsync(
            new HttpRequestMessage(HttpMethod.Post, "/v3/watch") { Content = new StringContent("{\"create_request\":{\"key\":\"YQ==\"}}") },
            HttpCompletionOption.ResponseHeadersRead);
        watch.EnsureSuccessStatusCode();
        await host.StopAsync().WaitAsync(PatientTestKit.Patience);
        using var socket = new TcpClient();
        await Assert.ThrowsAsync<SocketException>(() => socket.ConnectAsync("127.0.0.1", _port));
    }

    [Fact]
    public async Task A_failed_start_releases_the_data_directory()
    {
        using (var other = new TcpListener(System.Net.IPAddress.Loopback, _port))
        {
            other.Start();
            using var refused = Build();
            // Hosts print the whole message.
            Assert.Matches($"^[^\n]*{_port}[^\n]*$", (await Assert.ThrowsAnyAsync<IOException>(() => refused.StartAsync())).ToString());
        }

        using var host = Build();
        await host.StartAsync();
        await host.StopAsync();
    }

    [Fact(Timeout = 60_000)]
    public async Task A_second_start_on_the_same_data_ends_when_the_host_is_told_to_stop()
    {
        using var first = Build();
        await first.StartAsync();
        using var second = Build();
        second.Services.GetRequiredService<IHostApplicationLifetime>().StopApplication();
        var starting = Assert.Single(second.Services.GetServices<IHostedService>(), static service => service.GetType().Name == "AkkaHostedService");
        Assert.Contains(
            "another process is using this directory", (await Assert.ThrowsAnyAsync<IOException>(() => starting.StartAsync(CancellationToken.None))).Message,
            StringComparison.Ordinal);
        await first.StopAsync();
    }

    [Fact]
    public async Task A_process_whose_address_is_in_use_reports_this_in_one_line()
    {
        using var other = new TcpListener(System.Net.IPAddress.Loopback, _port);
        other.Start();
        var builder = Host.CreateApplicationBuilder();
        builder.Services.AddAkka("kv", akka => akka.WithKvCluster(new KvClusterOptions { Address = Url }));
        using var refused = builder.Build();
        Assert.Matches(
            "^listen [^\n]*: bind: address already in use [^\n]*$", (await Assert.ThrowsAnyAsync<IOException>(() => refused.StartAsync())).ToString());
    }

    [Theory]
    [InlineData("kv.raft.election-timeout = 1ms", "election")]
    [InlineData("kv.cluster.discovery-srv = example.org", "initial-members")]
    [InlineData("kv.nonsense = 1", "kv.nonsense")]
    public void A_setting_that_cannot_be_used_is_named(string hocon, string named) =>
        Assert.Contains(
            named, Assert.Throws<InvalidDataException>(() => Build(hocon: hocon).Services.GetService<ActorSystem>()).Message, StringComparison.Ordinal);

    /// <summary>Answers with the nice value in a stat file of /proc, which it reads on its dispatcher's thread.</summary>
    private sealed class NiceReader : ReceiveActor
    {
        public NiceReader() => Receive<string>(path => Sender.Tell(Read(path)));

        public static string Read(string path) => OperatingSystem.IsLinux() ? File.ReadAllText(path).Split(") ")[^1].Split(' ')[16] : "0";
    }
}
