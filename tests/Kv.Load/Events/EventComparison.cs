using System.Diagnostics;
using System.Globalization;
using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Persistence.Sql;
using Kv.Client.Akka;
using Kv.Load.Servers;
using Kv.Testing.Processes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Kv.Load.Events;

/// <summary>
/// Compares the events per second that persistent actors store in a cluster of three and with Akka.Persistence.Sql on one PostgreSQL server. Both run
/// alternately with their default settings.
/// </summary>
/// <param name="Rounds">Number of measured runs of each, after one warm-up run.</param>
/// <param name="Time">Length of a run.</param>
/// <param name="Entities">Persistent actors, each of which stores its next event when the last is stored.</param>
internal sealed record EventComparison(int Rounds, TimeSpan Time, int Entities)
{
    /// <summary>Runs both and prints the table.</summary>
    public async Task RunAsync(ServerKind kind, string dataRoot)
    {
        using var postgres = await PostgresServer.StartAsync(dataRoot);
        using var cluster = await StartedServer.StartAsync(kind, dataRoot, members: 3);
        var (own, sql) = (new List<double>(), new List<double>());
        for (var round = 0; round <= Rounds; round++)
        {
            foreach (var (name, configure, results) in new (string, Action<AkkaConfigurationBuilder>, List<double>)[]
            {
                ("three members", akka => akka.WithKvPersistence([.. cluster.Clients.Select(static member => $"http://{member}")]), own),
                ("PostgreSQL", akka => akka.AddHocon(SqlOn(postgres), HoconAddMode.Prepend), sql),
            })
            {
                var (cpu, servers) = (Environment.CpuUsage.TotalTime, cluster.CpuSeconds());
                var (rate, events) = await RunAsync(configure, $"{round}");
                await Console.Error.WriteLineAsync(
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"  round {round}/{Rounds} {name}: {rate:0} events/s; CPU µs an event: "
                            + $"{(Environment.CpuUsage.TotalTime - cpu).TotalMicroseconds / events:0} here, "
                            + $"{(cluster.CpuSeconds() - servers) * 1e6 / events:0} in the members"));
                if (round > 0)                                   // the first round includes JIT compilation
                {
                    results.Add(rate);
                }
            }
        }

        Console.WriteLine(
            FormattableString.Invariant(
                $"Events a second, {Entities} persistent actors in one process, {Rounds} rounds of {Time.TotalSeconds:0.#} s, alternating; median (min..max)"));
        Console.WriteLine();
        Console.WriteLine("| three members | Akka.Persistence.Sql on PostgreSQL | ratio |\n|---|---|---|");
        Console.WriteLine(FormattableString.Invariant($"| {Text(own)} | {Text(sql)} | {Table.Median(own) / Table.Median(sql):0.00}× |"));
    }

    private static string Text(List<double> rates) =>
        string.Create(CultureInfo.InvariantCulture, $"{Table.Median(rates):0} ({rates.Min():0}..{rates.Max():0})");

    private static Config SqlOn(PostgresServer server) => ConfigurationFactory.ParseString($$"""
        akka.persistence {
          journal {
            plugin = "akka.persistence.journal.sql"
            sql { connection-string = "{{server.ConnectionString}}", provider-name = "PostgreSQL.15" }
          }
          snapshot-store.plugin = "akka.persistence.snapshot-store.inmem"
        }
        """).WithFallback(SqlPersistence.DefaultConfiguration);

    private async Task<(double Rate, long Events)> RunAsync(Action<AkkaConfigurationBuilder> configure, string run)
    {
        var builder = Host.CreateApplicationBuilder();
        builder.Logging.ClearProviders();
        builder.Services.AddAkka(
            "load", akka => configure(
                akka.AddHocon(
                    ConfigurationFactory.ParseString("akka.loglevel = OFF, akka.persistence.max-concurrent-recoveries = 1000"), HoconAddMode.Prepend)));
        using var host = builder.Build();
        await host.StartAsync();
        var system = host.Services.GetRequiredService<ActorSystem>();
        var entities = Enumerable.Range(0, Entities).Select(i => system.ActorOf(Props.Create(() => new Entity($"entity-{run}-{i}")))).ToList();
        await Task.WhenAll(entities.Select(static entity => entity.Ask<long>(new Entity.Begin(), TimeSpan.FromMinutes(1))));
        var begin = Stopwatch.GetTimestamp();
        await Task.Delay(Time);
        var stored = await Task.WhenAll(entities.Select(static entity => entity.Ask<long>(new Entity.End(), TimeSpan.FromMinutes(1))));
        var rate = stored.Sum() / Stopwatch.GetElapsedTime(begin).TotalSeconds;
        await Task.WhenAll(stored.Select((events, i) => StoredEvents.CheckAsync(system, $"entity-{run}-{i}", events)));
        await host.StopAsync();
        return (rate, stored.Sum());
    }
}
