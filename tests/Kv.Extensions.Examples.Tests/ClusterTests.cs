using System.Diagnostics;
using System.Text.Json.Nodes;
using Akka.Actor;
using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Cluster.Tools.PublishSubscribe;
using Akka.Cluster.Tools.Singleton;
using Akka.DistributedData;
using Akka.Hosting;
using Kv.Actors.Settings;
using Kv.Hosting;
using Kv.Testing;
using Kv.Testing.Processes;
using Kv.Testing.Scheduling;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Xunit;
using AkkaCluster = Akka.Cluster.Cluster;

namespace Kv.Extensions.Examples.Tests;

/// <summary>Tests the members' Akka cluster with real processes. The test process joins it without being a member of the store.</summary>
[Heavy]
[SystemTier(Suite.Dotnet)]
public sealed class ClusterTests(ITestOutputHelper output)
{
    [Fact]
    public async Task Singleton_shards_subscribers_and_data_outlive_a_killed_member()
    {
        var hocon = Path.Combine(Directory.CreateTempSubdirectory("kv-akka-").FullName, "akka.conf");
        await File.WriteAllTextAsync(hocon, $"""
            kv.extensions = ["{typeof(ClusterProbe).FullName}, {typeof(ClusterProbe).Assembly.GetName().Name}"]
            kv.extension-dir = {HoconText.Quote(AppContext.BaseDirectory)}
            akka.cluster.roles = [{ClusterProbe.Role}]
            """);
        await using var servers = await ProcessCluster.StartAsync(3, "--akka-cluster", "--hocon", hocon);
        try
        {
            var builder = Host.CreateApplicationBuilder();
            builder.Services.AddAkka(
                "kv", akka => akka.WithClustering(new ClusterOptions { Roles = ["visitor"] }).WithKvCluster([.. servers.Select(static server => server.Url)]));
            using var host = builder.Build();
            await host.StartAsync();
            var system = host.Services.GetRequiredService<ActorSystem>();
            var cluster = AkkaCluster.Get(system);
            await Eventually.HoldsAsync(() => cluster.State.Members.Count(static member => member.Status == MemberStatus.Up) == 4);

            var singleton = system.ActorOf(
                ClusterSingletonProxy.Props(
                    $"/user/extensions/{nameof(ClusterProbe)}/singleton", ClusterSingletonProxySettings.Create(system).WithRole(ClusterProbe.Role)));
            var shards = await ClusterSharding.Get(system).StartProxyAsync(ClusterProbe.Sharded, ClusterProbe.Role, new ClusterProbe.ById());
            var ids = Enumerable.Range(0, 60).Select(static i => $"entity {i}").ToList();
            var before = await AskAllAsync(shards, ids);
            Assert.Equal(3, before.Distinct().Count());
            Assert.Equal(3, await SubscribersAsync(system, 3));
            var written = await DistributedData.Get(system).Replicator.Ask<IUpdateResponse>(
                Dsl.Update(new GSetKey<string>("seen"), GSet<string>.Empty, new WriteAll(TimeSpan.FromSeconds(10)), static set => set.Add("this")),
                PatientTestKit.Patience);
            Assert.True(written.IsSuccessful, written.ToString());

            // The singleton runs on the oldest member, which also has the shard coordinator.
            var oldest = await singleton.Ask<string>("where", PatientTestKit.Patience);
            using (var http = new HttpClient())
            {
                http.DefaultRequestHeaders.Add("kv-page", "1");
                var shown = JsonNode.Parse(await http.GetStringAsync($"{servers[0].Url}/ui/api/overview"))!["akka"]!;
                Assert.Equal(4, shown["nodes"]!.AsArray().Count(static node => (string)node!["state"]! == "up"));
                Assert.Equal(
                    $"extensions/{nameof(ClusterProbe)}/singleton on {oldest}",
                    string.Join(", ", shown["singletons"]!.AsArray().Select(static one => $"{one!["name"]} on {one["node"]}")));
                Assert.Equal(
                    (ClusterProbe.Sharded, 60),
                    (string.Join(' ', shown["shards"]!.AsArray().Select(static one => (string)one!["type"]!).Distinct()),
                        shown["shards"]!.AsArray().Sum(static one => (int)one!["entities"]!)));
            }

            var killed = servers.Single(server => oldest.EndsWith($":{server.PeerPort}", StringComparison.Ordinal));
            var began = Stopwatch.GetTimestamp();
            await killed.KillAsync();
            Assert.NotEqual(oldest, await AskAsync(singleton, "where", oldest));
            output.WriteLine($"the singleton answers again after {Stopwatch.GetElapsedTime(began).TotalSeconds:0.0} s");
            var after = await AskAllAsync(shards, ids);
            output.WriteLine($"all shards answer again after {Stopwatch.GetElapsedTime(began).TotalSeconds:0.0} s");
            Assert.DoesNotContain(oldest, after);
            Assert.Equal(2, await SubscribersAsync(system, 2));

            await killed.LaunchAsync();
            await Eventually.HoldsAsync(
                () => cluster.State.Members.Count(static member => member.Status == MemberStatus.Up) == 4 && cluster.State.Unreachable.IsEmpty);
            await host.StopAsync();
        }
        catch (Exception failed) when (failed is not OperationCanceledException)
        {
            throw new InvalidOperationException(string.Join("\n\n", servers.Select(static server => $"{server.Name}: {server.Log}")), failed);
        }
        finally
        {
            Directory.Delete(Path.GetDirectoryName(hocon)!, recursive: true);
        }
    }

    private static async Task<IReadOnlyList<string>> AskAllAsync(IActorRef shards, IReadOnlyList<string> ids) =>
        await Task.WhenAll(ids.Select(id => AskAsync(shards, id)));

    /// <summary>Retries until a node other than the killed node answers. The timeout grows, for a busy machine.</summary>
    private static async Task<string> AskAsync(IActorRef actor, string question, string? gone = null)
    {
        var deadline = Stopwatch.StartNew();
        while (deadline.Elapsed < PatientTestKit.Patience)
        {
            try
            {
                if (await actor.Ask<string>(question, TimeSpan.FromMilliseconds(300) + (deadline.Elapsed / 10)) is var answer && answer != gone)
                {
                    return answer;
                }
            }
            catch (AskTimeoutException)
            {
                // The message went to a dead node; retry as a client would.
            }
        }

        throw new TimeoutException($"{actor} does not answer");
    }

    private static async Task<int> SubscribersAsync(ActorSystem system, int wanted)
    {
        var deadline = Stopwatch.StartNew();
        while (true)
        {
            var inbox = Inbox.Create(system);
            DistributedPubSub.Get(system).Mediator.Tell(new Publish(ClusterProbe.Topic, "who"), inbox.Receiver);
            var heard = new HashSet<object>();
            try
            {
                while (heard.Count < wanted)
                {
                    heard.Add(await inbox.ReceiveAsync(TimeSpan.FromSeconds(1)) is string address ? address : throw new TimeoutException());
                }

                return heard.Count;
            }
            catch (Exception late) when (late is TimeoutException && deadline.Elapsed < PatientTestKit.Patience)
            {
                // The mediators exchange their subscriber lists once a second.
            }
        }
    }
}
