using Akka.Actor;
using Akka.Cluster.Hosting;
using Akka.Persistence.Query;
using Akka.Streams;
using Kv.Client;
using Kv.Client.Akka;
using Kv.Client.Testing;
using Kv.Testing;
using Xunit;

namespace Kv.Extensions.Examples.Tests;

/// <summary>
/// Akka chains its termination callbacks on the current task scheduler. In an asynchronous handler that is the actor's, which is gone by then, so the
/// earlier callbacks never run. One of them stops the host.
/// </summary>
public sealed class LiveQueryTests
{
    [Fact]
    public async Task The_host_stops_with_its_actor_system_although_an_asynchronous_handler_has_started_a_query()
    {
        await using var server = await KvTestServer.StartAsync();
        await using var host = await TestHost.StartAsync(akka => akka.WithKvPersistence(server.Url));
        var terminated = host.System.WhenTerminated;
        await host.System.ActorOf<Follower>().Ask<string>("follow", Eventually.Limit);

        await host.StopAsync();

        await Eventually.HoldsAsync(() => terminated.IsCompleted);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_test_node_ends_while_a_singleton_runs_a_live_query(bool isEvicted)
    {
        var cluster = await KvTestCluster.StartAsync(new KvTestClusterOptions
        {
            Nodes = 1,
            ConfigureAkka = static (akka, _) => akka.WithClustering().WithSingleton<Follower>("follower", Props.Create<Follower>()),
        });
        var node = cluster.Nodes[0];
        await using (cluster)
        {
            await node.AskUntilAnsweredAsync<Follower, string>(isEvicted ? "follow with a callback" : "follow");
            if (isEvicted)
            {
                await using var kv = new KvClient(cluster.StoreUrl);
                await kv.DeleteAsync(KvRange.Prefix("akka/nodes/"));
                await node.WaitForExitAsync();
            }
        }

        Assert.Equal(KvTestNodeState.Exited, node.State);
    }

    private sealed class Follower : ReceiveActor
    {
        public Follower() => ReceiveAsync<string>(command =>
        {
            var queries = PersistenceQuery.Get(Context.System).ReadJournalFor<KvReadJournal>(KvReadJournal.Identifier);
            _ = queries.EventsByTag(Orders.Tag, Offset.NoOffset()).RunForeach(static _ => { }, Context.Materializer());
            if (command == "follow with a callback")
            {
                Context.System.RegisterOnTermination(static () => { });
            }

            Sender.Tell("following");
            return Task.CompletedTask;
        });
    }
}
