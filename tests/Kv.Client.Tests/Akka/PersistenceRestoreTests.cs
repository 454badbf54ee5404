using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using Kv.Client.Akka;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;
using static Kv.Actors.Tests.Events.PersistenceSpec;

namespace Kv.Client.Tests.Akka;

/// <summary>Tests persistent actors on a member that was restored from a backup.</summary>
[SystemTier(Suite.Core)]
public sealed class PersistenceRestoreTests
{
    [Fact]
    public async Task Events_and_snapshots_are_recovered_after_a_restore_and_the_actor_continues()
    {
        const string location = $"s3://{S3Server.Bucket}/events";
        await using var s3 = await S3Server.StartAsync();
        await using var server = await KvServer.StartUnderAsync(s3.Launcher, $"--backup-to={location}");
        await server.LogHasAsync("uploaded a base");
        await using (var before = await PersistentApplication.StartAsync(akka => akka.WithKvPersistence(server.Url)))
        {
            await before.SendAsync("cart", new Add("a"), new Add("b"), new Save("a+b"), new Add("c"));
        }

        await server.TerminateAsync();                         // uploads the last changes
        Directory.Delete(server.DataDir, recursive: true);
        server.UseFlags($"--restore-from={location}");
        await server.LaunchAsync();
        await using var after = await PersistentApplication.StartAsync(akka => akka.WithKvPersistence(server.Url));
        Assert.Equal("3: a+b c", await after.ContentOfAsync("cart"));
        await after.SendAsync("cart", new Add("d"));
        Assert.Equal("4: a+b c d", await after.ContentOfAsync("cart"));
    }

    [Fact]
    public async Task A_query_fails_if_it_resumes_after_a_lost_event()
    {
        var way = WayBack.All["restore at start-up"];
        await using var cluster = await ProcessCluster.StartAsync(way.Members);
        await using var shop = await PersistentApplication.StartAsync(akka => akka.WithKvPersistence(cluster[0].Url));
        await shop.SendAsync("kept", new Add("a"));
        await way.KeepAsync(cluster);
        await shop.SendAsync("lost", new Add("b"));
        var seen = await ReadAsync(shop.Queries.CurrentAllEvents(Offset.NoOffset()));

        await cluster.KillAsync();
        await way.PrepareAsync(cluster);
        await cluster.LaunchAsync();
        await shop.SendAsync("new", new Add("c"));

        Assert.Equal("new", Assert.Single(await ReadAsync(shop.Queries.CurrentAllEvents(seen[0].Offset))).PersistenceId);
        await Assert.ThrowsAsync<InvalidDataException>(() => ReadAsync(shop.Queries.CurrentAllEvents(seen[1].Offset)));
        await Assert.ThrowsAsync<InvalidDataException>(() => ReadAsync(shop.Queries.AllEvents(seen[1].Offset).Take(1)));
        Assert.Empty(await ReadAsync(shop.Queries.CurrentAllEvents(Offset.Sequence(long.MaxValue))));

        async Task<IReadOnlyList<EventEnvelope>> ReadAsync(Source<EventEnvelope, global::Akka.NotUsed> query) =>
            await query.RunWith(Sink.Seq<EventEnvelope>(), shop.System);
    }
}
