using System.Diagnostics;
using Akka.Actor;
using Akka.Persistence.Query;
using Kv.Client.Akka;
using Kv.Testing;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Xunit;
using static Kv.Actors.Tests.Events.PersistenceSpec;

namespace Kv.Client.Tests.Akka;

/// <summary>Tests that the plug-ins work again soon after the store returns.</summary>
[SystemTier(Suite.Timing)]
public sealed class PersistenceOutageTests(ITestOutputHelper output)
{
    /// <summary>This case mostly waits, so it has a class, which can run beside the others.</summary>
    [SystemTier(Suite.Timing)]
    public sealed class Outage
    {
        [Fact]
        public Task Writes_recoveries_and_live_queries_continue_when_the_store_returns() =>
            Failover.Stall.CheckAsync("stalls after the return", TimeReturnAsync);
    }

    /// <summary>The outage lasts a minute, and the health checks report it.</summary>
    private static async Task<TimeSpan> TimeReturnAsync()
    {
        await using var server = await Server.StartAsync(ServerKind.KvActors);
        await using var shop = await PersistentApplication.StartAsync(akka => akka.WithKvPersistence(server.Url));
        var live = new[] { shop.Queries.AllEvents(Offset.NoOffset()), shop.Queries.EventsByTag("fruit", Offset.NoOffset()) }
            .Select(source => Follow(source, global::Akka.Streams.ActorMaterializer.Create(shop.System)).Reader).ToList();
        await shop.SendAsync("cart", new Add("#apple"));
        await server.KillAsync();
        live.Add(Follow(shop.Queries.EventsByPersistenceId("cart", 0, 9), global::Akka.Streams.ActorMaterializer.Create(shop.System)).Reader);
        var down = Stopwatch.StartNew();
        do
        {
            // Many failed recoveries must not open a circuit breaker.
            for (var i = 0; i < 20; i++)
            {
                Start(shop.System, $"other-{i}");
            }

            Assert.All((await shop.CheckHealthAsync()).Entries.Values, static check => Assert.Equal(HealthStatus.Degraded, check.Status));
        }
        while (down.Elapsed < TimeSpan.FromSeconds(60));

        var written = shop.SendAsync("cart", new Add("#pear"), new Save("saved"));
        await server.LaunchAsync();
        var back = Stopwatch.StartNew();
        await written;
        foreach (var seen in live)
        {
            var numbers = await seen.ReadAllAsync(TestContext.Current.CancellationToken).Take(2).Select(static one => one.SequenceNr)
                .ToArrayAsync(TestContext.Current.CancellationToken).AsTask().WaitAsync(Patience, TestContext.Current.CancellationToken);
            Assert.Equal([1, 2], numbers);
        }

        Assert.Equal(HealthStatus.Healthy, (await shop.CheckHealthAsync()).Status);
        return back.Elapsed;
    }

    [Theory, EachServer]
    public async Task A_paused_leader_delays_writes_and_live_queries_only_briefly(ServerKind kind)
    {
        await using var cluster = await Server.StartClusterAsync(kind);
        var leader = cluster.IndexOf(await cluster.LeaderAsync());
        await using var shop = await PersistentApplication.StartAsync(akka => akka.WithKvPersistence([.. cluster.Urls[leader..], .. cluster.Urls[..leader]]));
        var live = Follow(shop.Queries.AllEvents(Offset.NoOffset()), global::Akka.Streams.ActorMaterializer.Create(shop.System)).Reader;
        var cart = Start(shop.System, "cart");
        var stalls = new List<TimeSpan>();
        for (var number = 1; number <= 6; number++)
        {
            var oldLeader = await cluster.LeaderAsync();
            var resume = number > 1 ? Server.Pause(oldLeader) : null;
            var paused = Stopwatch.StartNew();
            var election = resume is null ? Task.FromResult(TimeSpan.Zero) : Failover.TimeElectionAsync(cluster, oldLeader);
            await cart.Ask<string>(new Add($"{number}"), Patience);
            Assert.Equal(number, (await live.ReadAsync(TestContext.Current.CancellationToken).AsTask().WaitAsync(Patience)).SequenceNr);
            Assert.Equal($"{number}: {string.Join(' ', Enumerable.Range(1, number))}", await shop.ContentOfAsync("cart"));
            var stalled = paused.Elapsed;
            var elected = await election;
            output.WriteLine($"event {number} took {stalled}, and the election {elected}");
            if (resume is not null)
            {
                stalls.Add(stalled);
                await resume();
            }
        }

        Failover.Stall.Check("stalls", stalls);
    }
}
