using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Persistence.Sql;
using Kv.Client.Akka;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;
using static Kv.Actors.Tests.Events.PersistenceSpec;

namespace Kv.Client.Tests.Akka;

/// <summary>Tests the import from Akka.Persistence.Sql on PostgreSQL, and from Akka's in-memory plug-ins, which have no queries.</summary>
[SystemTier(Suite.Dotnet)]
public sealed class ImportTests(SharedServers servers)
{
    private static readonly KvImportOptions _fromMemory = new()
    {
        SourceJournal = "akka.persistence.journal.inmem",
        SourceReadJournal = null,
        SourceSnapshotStore = "akka.persistence.snapshot-store.inmem",
        AdditionalPersistenceIds = ["a", "b", "c", "d", "unknown"],
    };

    private static readonly KvImportOptions _fromSql = new()
    {
        SourceJournal = "akka.persistence.journal.sql",
        SourceReadJournal = "akka.persistence.query.journal.sql",
        SourceSnapshotStore = "akka.persistence.snapshot-store.sql",
        AdditionalPersistenceIds = ["emptied", "only-snapshot", "long"],
    };

    private readonly string _application = $"test-{Guid.NewGuid():N}";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task An_interrupted_import_from_PostgreSQL_is_completed_by_the_next_and_keeps_everything()
    {
        Prerequisites.Require("postgres");
        using var postgres = await PostgresServer.StartAsync(Path.GetTempPath());
        await using var shop = await StartAsync(SqlOn(postgres));
        await SendAsync(shop, _fromSql, "z/1", new Add("#apple", "stone"));
        await SendAsync(shop, _fromSql, "trimmed", new Add("a", "#b"), new Save("a+b"), new Add("c"), new Save("a+b+c"), new Add("#d"), new Delete(3));
        await SendAsync(shop, _fromSql, "z/1", new Add("#pear"));
        await SendAsync(shop, _fromSql, "emptied", new Add("a", "b"), new Save("a+b"), new Delete(2));
        await SendAsync(shop, _fromSql, "only-snapshot", new Save("state"));
        await SendAsync(shop, _fromSql, "long", new Add([.. Enumerable.Range(0, 450).Select(static i => $"{i}")]));

        using var interruption = new CancellationTokenSource();
        var interrupted = _fromSql with
        {
            KeepOrderAcrossEntities = true,
            AdditionalTags = one =>
            {
                if (one.SequenceNr == 300)
                {
                    interruption.Cancel();
                }

                return [];
            },
        };
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => KvPersistenceImporter.RunAsync(shop.System, interrupted, interruption.Token));
        Assert.Equal(new KvImportResult(5, 250, 4), await KvPersistenceImporter.RunAsync(shop.System, _fromSql, Cancel));
        Assert.Equal(new KvImportResult(5, 0, 0), await KvPersistenceImporter.RunAsync(shop.System, _fromSql, Cancel));

        var sql = PersistenceQuery.Get(shop.System).ReadJournalFor<ICurrentAllEventsQuery>(_fromSql.SourceReadJournal);
        var expected = await All(sql.CurrentAllEvents(Offset.NoOffset()), shop.System);
        Assert.Equal(454, expected.Count);
        Assert.Equal(expected.Select(Text), (await All(shop.Queries.CurrentAllEvents(Offset.NoOffset()), shop.System)).Select(Text));
        Assert.Equal(
            ["#apple", "#d", "#pear"], (await All(shop.Queries.CurrentEventsByTag("fruit", Offset.NoOffset()), shop.System)).Select(static one => one.Event));
        Assert.Equal(
            ["4: a+b+c #d", "2: a+b", "0: state"], await Task.WhenAll(((string[])["trimmed", "emptied", "only-snapshot"]).Select(shop.ContentOfAsync)));
        var plugins = global::Akka.Persistence.Persistence.Instance.Apply(shop.System);
        var older = await Task.WhenAll(new[] { _fromSql.SourceSnapshotStore, "" }.Select(store =>
            plugins.SnapshotStoreFor(store).Ask<LoadSnapshotResult>(new LoadSnapshot("trimmed", SnapshotSelectionCriteria.Latest, 2), Patience)));
        Assert.Equal((older[0].Snapshot.Metadata, "a+b"), (older[1].Snapshot.Metadata, older[1].Snapshot.Snapshot));
        await shop.SendAsync("emptied", new Add("c"));
        Assert.Equal("3: a+b c", await shop.ContentOfAsync("emptied"));

        // The old application has continued since.
        await SendAsync(shop, _fromSql, "z/1", new Add("x", "y"), new Save("all"), new Delete(5));
        Assert.Equal(new KvImportResult(5, 0, 1), await KvPersistenceImporter.RunAsync(
            shop.System, _fromSql with { AdditionalPersistenceIds = [.. _fromSql.AdditionalPersistenceIds, "z/1"] }, Cancel));
        Assert.Equal("5: all", await shop.ContentOfAsync("z/1"));
        Assert.Empty(await All(shop.Queries.CurrentEventsByPersistenceId("z/1", 0, 9), shop.System));
    }

    /// <summary>Akka.Persistence.Sql does not store the manifests of event adapters, so another source is needed.</summary>
    [Fact]
    public async Task Manifests_are_kept()
    {
        await using var shop = await StartAsync($$"""
            akka.persistence.journal.inmem {
              event-adapters { version = "{{typeof(Versioning).AssemblyQualifiedName}}" }
              event-adapter-bindings { "System.String" = version }
            }
            """);
        await SendAsync(shop, _fromMemory, "a", new Add("old"));
        Assert.Equal(new KvImportResult(1, 1, 0), await KvPersistenceImporter.RunAsync(shop.System, _fromMemory, Cancel));
        var replayed = await global::Akka.Persistence.Persistence.Instance.Apply(shop.System).JournalFor("")
            .Ask<ReplayedMessage>(asker => new ReplayMessages(1, 1, 1, "a", asker), Patience, Cancel);
        Assert.Equal("v2", replayed.Persistent.Manifest);
    }

    [Fact]
    public async Task Entities_that_have_diverged_are_left_unchanged_and_named()
    {
        await using var shop = await StartAsync("");
        foreach (var id in "abcd")
        {
            await SendAsync(shop, _fromMemory, $"{id}", new Add("old"));
        }

        await shop.SendAsync("a", new Add("own"));
        var first = await Assert.ThrowsAsync<KvImportException>(() => KvPersistenceImporter.RunAsync(shop.System, _fromMemory, Cancel));
        Assert.Equal(new KvImportResult(3, 3, 0), first.Result);
        Assert.EndsWith(
            "a: It has diverged, and was left unchanged: the target has events up to 1 that were not imported.", first.Message, StringComparison.Ordinal);

        await shop.SendAsync("b", new Add("new"));
        await shop.SendAsync("c", new Add("new"));
        await SendAsync(shop, _fromMemory, "c", new Add("later", "latest"));
        await SendAsync(shop, _fromMemory, "d", new Add("later"));
        var second = await Assert.ThrowsAsync<KvImportException>(() => KvPersistenceImporter.RunAsync(shop.System, _fromMemory, Cancel));
        Assert.Equal(["a", "c"], second.Failures.Keys);
        Assert.Contains("the import ended at event 1, the target is now at 2 and the source at 3", second.Failures["c"], StringComparison.Ordinal);

        await using var other = await StartAsync("");
        await SendAsync(other, _fromMemory, "d", new Add("of", "another", "team"));
        var third = await Assert.ThrowsAsync<KvImportException>(
            () => KvPersistenceImporter.RunAsync(other.System, _fromMemory with { AdditionalPersistenceIds = ["d"] }, Cancel));
        Assert.Contains("event 2 was imported from another source", third.Message, StringComparison.Ordinal);
        Assert.Equal(["1: own", "2: old new", "2: old new", "2: old later"], await Task.WhenAll("abcd".Select(id => shop.ContentOfAsync($"{id}"))));
    }

    [Fact]
    public async Task An_actor_that_writes_during_the_import_ends_the_import_of_its_entity()
    {
        await using var shop = await StartAsync("");
        await SendAsync(shop, _fromMemory, "a", new Add("old", "older"));
        var options = _fromMemory with
        {
            AdditionalTags = one =>
            {
                (one.SequenceNr == 1 ? shop.SendAsync("a", new Add("own")) : Task.CompletedTask).GetAwaiter().GetResult();
                return [];
            },
        };
        var refused = await Assert.ThrowsAsync<KvImportException>(() => KvPersistenceImporter.RunAsync(shop.System, options, Cancel));
        Assert.Contains("another actor with the same persistence id has stored events", refused.Failures["a"], StringComparison.Ordinal);
        Assert.Equal("1: own", await shop.ContentOfAsync("a"));
    }

    [Fact]
    public async Task Options_that_would_lose_data_are_refused()
    {
        await using var shop = await StartAsync($"akka.persistence.journal.inmem.event-adapters.upcast = \"{typeof(IdentityReader).AssemblyQualifiedName}\"");
        foreach (var (text, options) in new[]
        {
            ("event-adapters.upcast changes events when they are read", _fromMemory),
            ("SourceJournal is \"typo\"", _fromMemory with { SourceJournal = "typo" }),
            ("TargetJournal is akka.persistence.journal.inmem", _fromMemory with { TargetJournal = _fromMemory.SourceJournal }),
            ("the same plug-in", _fromMemory with { SourceJournal = KvHostingExtensions.JournalPath }),
        })
        {
            var refused = await Assert.ThrowsAsync<ArgumentException>(() => KvPersistenceImporter.RunAsync(shop.System, options, Cancel));
            Assert.Contains(text, refused.Message, StringComparison.Ordinal);
        }
    }

    private static string Text(EventEnvelope one) => $"{one.PersistenceId} {one.SequenceNr} {one.Event} {one.Timestamp} {string.Join(',', one.Tags.Order())}";

    private static async Task SendAsync(PersistentApplication shop, KvImportOptions source, string id, params object[] commands)
    {
        var cart = Start(shop.System, id, source.SourceJournal, source.SourceSnapshotStore!);
        foreach (var command in commands)
        {
            Assert.DoesNotMatch("Failure|rejected", $"{await cart.Ask<object>(command, Patience)}");
        }
    }

    private static string Connection(PostgresServer server) => $"connection-string = \"{server.ConnectionString}\", provider-name = \"PostgreSQL.15\"";

    private static Config SqlOn(PostgresServer server) => ConfigurationFactory.ParseString($$"""
        akka.persistence.journal.sql { {{Connection(server)}} }
        akka.persistence.snapshot-store.sql { {{Connection(server)}} }
        akka.persistence.query.journal.sql { {{Connection(server)}}, write-plugin = "akka.persistence.journal.sql", refresh-interval = 50ms }
        """).WithFallback(SqlPersistence.DefaultConfiguration);

    private async Task<PersistentApplication> StartAsync(Config source)
    {
        var url = await servers.UrlAsync(ServerKind.KvActors);
        return await PersistentApplication.StartAsync(akka => akka.AddHocon(source, HoconAddMode.Prepend).WithKvPersistence(
            new KvJournalOptions { Endpoints = [url], Application = _application }, new KvSnapshotOptions { Endpoints = [url], Application = _application }));
    }

    private sealed class Versioning : IWriteEventAdapter
    {
        public string Manifest(object evt) => "v2";

        public object ToJournal(object evt) => evt;
    }

    private sealed class IdentityReader : IReadEventAdapter
    {
        public IEventSequence FromJournal(object evt, string manifest) => EventSequence.Single(evt);
    }
}
