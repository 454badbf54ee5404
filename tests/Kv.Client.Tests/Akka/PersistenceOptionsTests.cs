extern alias server;

using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence.Hosting;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Kv.Client.Akka;
using Kv.Hosting;
using Kv.Testing;
using Kv.Testing.Processes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Xunit;
using HoconText = server::Kv.Actors.Settings.HoconText;
using KvNodeReadJournal = server::Kv.Actors.Extensions.KvNodeReadJournal;
using static Kv.Actors.Tests.Events.PersistenceSpec;

namespace Kv.Client.Tests.Akka;

/// <summary>Tests the options types of the persistence plug-ins, and their health checks.</summary>
[SystemTier(Suite.Dotnet)]
public sealed class PersistenceOptionsTests(SharedServers servers)
{
    [Fact]
    public async Task Options_configure_a_second_journal_with_its_queries_adapters_and_health_checks()
    {
        var (url, application) = (await servers.UrlAsync(ServerKind.KvActors), $"a \"quoted\" \\ ${{name}} {Guid.NewGuid():N}");
        var journal = new KvJournalOptions(isDefaultPlugin: false, "second") { Endpoints = [url], Application = application, Serializer = "marking" };
        var snapshots = new KvSnapshotOptions(isDefaultPlugin: false, "second") { Endpoints = [url] };
        await using var shop = await PersistentApplication.StartAsync(akka => akka
            .AddHocon($"akka.actor.serializers.marking = \"{typeof(Marking).AssemblyQualifiedName}\"", HoconAddMode.Prepend)
            .WithKvPersistence(url)
            .WithKvPersistence(journal, snapshots, plugin => plugin.AddWriteEventAdapter<Tagging>("tag", [typeof(string)]).WithHealthCheck(tags: ["ready"])));
        var cart = Start(shop.System, application, journal.PluginId, snapshots.PluginId);
        await cart.Ask<string>(new Add("apple"), Patience);
        await cart.Ask<object>(new Save("saved"), Patience);

        var queries = PersistenceQuery.Get(shop.System).ReadJournalFor<KvReadJournal>(journal.QueryPluginId);
        Assert.Equal(new Item("marked"), Assert.Single(await All(queries.CurrentEventsByTag("adapted", Offset.NoOffset()), shop.System)).Event);
        Assert.Equal("0: ", await shop.ContentOfAsync(application));
        await using var kv = new KvClient(url);
        Assert.Single(await kv.ListAsync(KvRange.Prefix($"akka/snapshots/@{application}/"), cancellationToken: TestContext.Current.CancellationToken));
        var health = await shop.CheckHealthAsync();
        Assert.Equal(HealthStatus.Healthy, health.Status);
        Assert.Equal(
            [KvHostingExtensions.JournalPath, journal.PluginId, KvHostingExtensions.SnapshotStorePath, snapshots.PluginId], health.Entries.Keys.Order());
        Assert.Contains("ready", health.Entries[journal.PluginId].Tags);
    }

    [Fact]
    public async Task Options_configure_the_plug_ins_of_a_member()
    {
        var (folder, url) = (Directory.CreateTempSubdirectory("kv-options-"), $"http://127.0.0.1:{FreePorts.Next()}");
        var peer = $"http://127.0.0.1:{FreePorts.Next()}";
        await using (var shop = await PersistentApplication.StartAsync(akka => akka
            .WithKvNode($$"""
                kv.data-dir = {{HoconText.Quote(folder.FullName)}}
                kv.client { listen-urls = ["{{url}}"], advertise-urls = ["{{url}}"] }
                kv.peer { listen-urls = ["{{peer}}"], advertise-urls = ["{{peer}}"] }
                kv.persistence.journal.first-segment-bytes = 64 KiB
                """)
            .WithJournal(new KvNodeJournalOptions { Application = "shop" }, static plugin => plugin.WithHealthCheck())
            .WithSnapshot(new KvNodeSnapshotOptions(), static plugin => plugin.WithHealthCheck())))
        {
            await shop.SendAsync("cart", new Add("apple"), new Save("saved"));
            var queries = PersistenceQuery.Get(shop.System).ReadJournalFor<KvNodeReadJournal>(KvNodeReadJournal.Identifier);
            Assert.Equal("apple", Assert.Single(await All(queries.CurrentAllEvents(Offset.NoOffset()), shop.System)).Event);
            var health = await shop.CheckHealthAsync();
            Assert.All(
                [KvHostingExtensions.JournalPath, KvHostingExtensions.SnapshotStorePath],
                name => Assert.Equal(HealthStatus.Healthy, health.Entries[name].Status));

            await using var client = await PersistentApplication.StartAsync(akka => akka.WithKvPersistence(
                new KvJournalOptions { Endpoints = [url], Application = "shop" }, new KvSnapshotOptions { Endpoints = [url], Application = "shop" }));
            Assert.Equal("1: saved", await client.ContentOfAsync("cart"));

            using var http = new HttpClient();
            using var alarm = new StringContent("""{"action":"ACTIVATE","memberID":1,"alarm":"NOSPACE"}""");
            using var raised = await http.PostAsync(new Uri($"{url}/v3/maintenance/alarm"), alarm, TestContext.Current.CancellationToken);
            raised.EnsureSuccessStatusCode();
            foreach (var application in new[] { client, shop })
            {
                var full = (await application.CheckHealthAsync()).Entries[KvHostingExtensions.JournalPath];
                Assert.Equal(HealthStatus.Degraded, full.Status);
                Assert.Contains("NOSPACE", full.Description, StringComparison.Ordinal);
            }
        }

        folder.Delete(recursive: true);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Different_applications_are_refused_at_the_start(bool isMember)
    {
        var url = await servers.UrlAsync(ServerKind.KvActors);
        var (folder, own, peer) = (Directory.CreateTempSubdirectory("kv-options-"), FreePorts.Next(), FreePorts.Next());
        var refused = await Assert.ThrowsAnyAsync<Exception>(() => PersistentApplication.StartAsync(akka => _ = isMember
            ? akka.WithKvNode($$"""
                kv.data-dir = {{HoconText.Quote(folder.FullName)}}
                kv.client { listen-urls = ["http://127.0.0.1:{{own}}"], advertise-urls = ["http://127.0.0.1:{{own}}"] }
                kv.peer { listen-urls = ["http://127.0.0.1:{{peer}}"], advertise-urls = ["http://127.0.0.1:{{peer}}"] }
                """).WithJournal(new KvNodeJournalOptions { Application = "shop" }).WithSnapshot(new KvNodeSnapshotOptions { Application = "other" })
            : akka.WithKvPersistence(
                new KvJournalOptions(isDefaultPlugin: false, "second") { Endpoints = [url], Application = "shop" },
                new KvSnapshotOptions { Endpoints = [url], Application = "other" })));
        Assert.Contains("uses the application \"other\", but its journal", refused.ToString(), StringComparison.Ordinal);
        folder.Delete(recursive: true);
    }

    [Fact]
    public void Invalid_options_are_named()
    {
        var akka = new AkkaConfigurationBuilder(new ServiceCollection(), "shop");
        foreach (var (name, options) in new (string, KvJournalOptions?)[]
        {
            ("Patience", new() { Patience = TimeSpan.Zero }), ("MaxTxnOps", new() { MaxTxnOps = 1 }), ("MaxBatchBytes", new() { MaxBatchBytes = 0 }),
            ("User", new() { Password = "secret" }), ("password", new() { User = "shop", Password = "trimmed " }), ("journalOptions", null),
        })
        {
            Assert.Contains(name, Assert.ThrowsAny<ArgumentException>(() => akka.WithKvPersistence(options, null)).Message, StringComparison.Ordinal);
        }

        var config = new KvJournalOptions { Patience = TimeSpan.FromMinutes(2), User = "shop", Password = "a\"\n#", MaxTxnOps = 32, MaxBatchBytes = 2048 }
            .ToConfig().GetConfig(KvHostingExtensions.JournalPath);
        Assert.Equal(
            (TimeSpan.FromMinutes(2), TimeSpan.FromMinutes(4), "a\"\n#", 32, 2048),
            (config.GetTimeSpan("patience"), config.GetTimeSpan("circuit-breaker.call-timeout"), config.GetString("password"), config.GetInt("max-txn-ops"),
                config.GetByteSize("max-batch-bytes")));
    }

    private sealed record Item(string Name);

    private sealed class Tagging : IWriteEventAdapter
    {
        public string Manifest(object evt) => "";

        public object ToJournal(object evt) => new Tagged(new Item((string)evt), ["adapted"]);
    }

    /// <summary>Shows that it was used: every event is read as the same item.</summary>
    private sealed class Marking(ExtendedActorSystem system) : global::Akka.Serialization.Serializer(system)
    {
        public override int Identifier => 4711;

        public override bool IncludeManifest => false;

        public override byte[] ToBinary(object obj) => [1];

        public override object FromBinary(byte[] bytes, Type type) => new Item("marked");
    }
}
