using System.Diagnostics;
using System.Globalization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Persistence;
using Kv.Client;
using Kv.Client.Akka;
using Kv.Load.Servers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Kv.Load.Events;

/// <summary>Measures the memory and the files of a member that holds many events. Each member of a cluster has all of them.</summary>
/// <param name="Events">Number of events.</param>
internal sealed record EventFootprint(int Events)
{
    private const int Entities = 1000;
    private const int AtOnce = 100;
    private const double MebiByte = 1 << 20;

    /// <summary>Stores the events, waits while the server is idle, and prints the table.</summary>
    public async Task RunAsync(ServerKind kind, string dataRoot)
    {
        var settings = Path.Combine(dataRoot, $"kv-load-{Guid.NewGuid():N}.conf");
        await File.WriteAllTextAsync(settings, "kv.events.quota-bytes = 100GiB");
        using var server = await StartedServer.StartAsync(kind with { Arguments = [.. kind.Arguments, $"--hocon={settings}"] }, dataRoot, members: 1);
        File.Delete(settings);
        using var kv = new KvClient($"http://{server.Client}");
        await Task.Delay(TimeSpan.FromSeconds(5));
        var empty = server.ResidentBytes();
        var begin = Stopwatch.GetTimestamp();
        var rounds = Events / Entities / AtOnce;
        using (var host = BuildHost(server))
        {
            await host.StartAsync();
            var system = host.Services.GetRequiredService<ActorSystem>();
            await Task.WhenAll(Enumerable.Range(0, Entities).Select(async i =>
            {
                var entity = system.ActorOf(Props.Create(() => new Filler($"entity-{i}")));
                for (var round = 0; round < rounds; round++)
                {
                    await entity.Ask<long>(AtOnce, TimeSpan.FromMinutes(5));
                }
            }));
            await host.StopAsync();
        }

        var seconds = Stopwatch.GetElapsedTime(begin).TotalSeconds;
        var count = await kv.CountAsync(KvRange.Prefix("akka/events/"));
        await kv.CompactAsync((await kv.ListAsync("none")).Revision);
        await kv.Maintenance.DefragmentAsync($"http://{server.Client}");
        await Task.Delay(TimeSpan.FromSeconds(10));
        var files = new DirectoryInfo(server.Folder!).EnumerateFiles("*", SearchOption.AllDirectories).Sum(static file => file.Length);
        var charged = await server.MetricAsync("kvactors_events_bytes");
        Console.WriteLine("| events | stored in | memory of a member | empty | files | against kv.events.quota-bytes |\n|---|---|---|---|---|---|");
        Console.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"| {count} | {seconds:0} s | {server.ResidentBytes() / MebiByte:0} MiB | {empty / MebiByte:0} MiB |"
                    + $" {files / MebiByte:0} MiB | {charged / MebiByte:0} MiB |"));
        await CheckStoredAsync(server, eventsOfEach: rounds * AtOnce);
    }

    private static IHost BuildHost(Target server)
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders();
        builder.Services.AddAkka(
            "load", akka =>
                akka.WithKvPersistence($"http://{server.Client}").AddHocon(ConfigurationFactory.ParseString("akka.loglevel = OFF"), HoconAddMode.Prepend));
        return builder.Build();
    }

    private static async Task CheckStoredAsync(Target server, long eventsOfEach)
    {
        using var host = BuildHost(server);
        await host.StartAsync();
        var system = host.Services.GetRequiredService<ActorSystem>();
        await Task.WhenAll(Enumerable.Range(0, Entities).Select(i => StoredEvents.CheckAsync(system, $"entity-{i}", eventsOfEach)));
        await host.StopAsync();
    }

    private sealed class Filler : ReceivePersistentActor
    {
        private long _number;

        public Filler(string id)
        {
            PersistenceId = id;
            RecoverAny(static _ => { });
            Command<int>(count =>
            {
                var (asker, last) = (Sender, _number + count);
                PersistAll(Enumerable.Range(0, count).Select(_ => Entity.Stored.Of(id, ++_number)), stored =>
                {
                    if (stored.Number == last)
                    {
                        asker.Tell(last);
                    }
                });
            });
        }

        public override string PersistenceId { get; }
    }
}
