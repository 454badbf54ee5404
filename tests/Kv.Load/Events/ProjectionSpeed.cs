using System.Diagnostics;
using System.Globalization;
using Akka.Actor;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Hosting;
using Akka.Persistence.Journal;
using Kv.Client.Akka;
using Kv.Load.Servers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Kv.Load.Events;

/// <summary>Measures a projection that counts the events of each entity in the store: beside the writers, and in a rebuild.</summary>
/// <param name="Time">Length of the run, and of the warm-up before it.</param>
/// <param name="Entities">Persistent actors, which get commands in turn.</param>
/// <param name="Rate">Commands a second, each of which stores one event.</param>
internal sealed record ProjectionSpeed(TimeSpan Time, int Entities, int Rate)
{
    private const string Name = "counts";
    private static readonly TimeSpan _patience = TimeSpan.FromMinutes(5);

    /// <summary>Prints a row for a tag, and one for all events.</summary>
    public async Task RunAsync(ServerKind kind, string dataRoot)
    {
        Console.WriteLine("| source | stored a second | behind at the end | rebuilt a second |\n|---|---|---|---|");
        foreach (var tag in (string?[])[Name, null])
        {
            using var cluster = await StartedServer.StartAsync(kind, dataRoot, members: 3);
            using var host = Build([.. cluster.Clients.Select(static member => $"http://{member}")], tag);
            await host.StartAsync();
            await MeasureAsync(host.Services.GetRequiredService<ActorSystem>(), tag is null ? "all events" : "a tag");
            await host.StopAsync();
        }
    }

    private static IHost Build(string[] urls, string? tag)
    {
        Action<AkkaPersistenceJournalBuilder> tagEvents = static journal => journal.AddWriteEventAdapter<Tagger>("tagger", [typeof(Entity.Stored)]);
        var builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Services.AddAkka("load", akka => akka
            .AddHocon("akka.loglevel = WARNING, akka.persistence.max-concurrent-recoveries = 1000", HoconAddMode.Prepend)
            .WithKvPersistence(new KvJournalOptions { Endpoints = urls }, new KvSnapshotOptions { Endpoints = urls }, tag is null ? null : tagEvents)
            .WithKvBatchProjection(new KvProjectionOptions { Name = Name, Tag = tag }, CountAsync));
        return builder.Build();
    }

    private static async Task CountAsync(KvProjectionBatch batch, KvProjectionContext counts)
    {
        var intact = batch.Events.Where(static envelope => envelope.Event is Entity.Stored { IsIntact: true });      // so a wrong event fails the count
        foreach (var (id, added) in intact.CountBy(static envelope => envelope.PersistenceId))
        {
            var count = await counts.GetAsync(id) is { } stored ? long.Parse(stored.Span, CultureInfo.InvariantCulture) : 0;
            counts.Put(id, $"{count + added}");
        }
    }

    /// <summary>Waits for the projection, checks its count, and returns the seconds that it has waited.</summary>
    private static async Task<double> CatchUpAsync(KvProjection projection, long expected)
    {
        var started = Stopwatch.GetTimestamp();
        await projection.WaitUntilCurrentAsync(_patience);
        var seconds = Stopwatch.GetElapsedTime(started).TotalSeconds;
        var counted = await projection.ListAsync().Select(static count => long.Parse(count.Value.Span, CultureInfo.InvariantCulture)).SumAsync();
        return counted == expected ? seconds : throw new InvalidOperationException($"The projection has counted {counted} of {expected} events.");
    }

    private async Task MeasureAsync(ActorSystem system, string source)
    {
        var projection = KvProjection.Get(system, Name);
        var (warmUp, _) = await WriteAsync(system, "warm-up");
        await CatchUpAsync(projection, warmUp);
        var (events, seconds) = await WriteAsync(system, "run");
        var all = warmUp + events;
        var behind = await CatchUpAsync(projection, all);
        await projection.ResetAsync();
        var rebuild = await CatchUpAsync(projection, all);
        Console.WriteLine(FormattableString.Invariant($"| {source} | {events / seconds:0} | {behind:0.00} s | {all / rebuild:0} |"));
    }

    private async Task<(long Events, double Seconds)> WriteAsync(ActorSystem system, string run)
    {
        var entities = Enumerable.Range(0, Entities).Select(i => system.ActorOf(Props.Create(() => new Writer($"{run}-{i}")))).ToList();
        await CountStoredAsync();
        var clock = Stopwatch.StartNew();
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(2));
        var sent = 0;
        while (clock.Elapsed < Time && await pace.WaitForNextTickAsync())
        {
            for (var due = clock.Elapsed.TotalSeconds * Rate; sent < due; sent++)
            {
                entities[sent % Entities].Tell(Entity.Stored.Of(run, sent));
            }
        }

        var stored = await CountStoredAsync();
        return (stored.Sum(), clock.Elapsed.TotalSeconds);

        Task<long[]> CountStoredAsync() => Task.WhenAll(entities.Select(static entity => entity.Ask<long>(new Entity.End(), _patience)));
    }

    private sealed class Writer : ReceivePersistentActor
    {
        public Writer(string id)
        {
            PersistenceId = id;
            Command<Entity.Stored>(stored => Persist(stored, static _ => { }));
            Command<Entity.End>(_ => Sender.Tell(LastSequenceNr));
        }

        public override string PersistenceId { get; }
    }

    private sealed class Tagger : IWriteEventAdapter
    {
        public string Manifest(object evt) => "";

        public object ToJournal(object evt) => new Tagged(evt, [Name]);
    }
}
