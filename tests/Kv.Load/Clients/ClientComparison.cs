using System.Diagnostics;
using System.Globalization;
using Kv.Load.Servers;
using Kv.Testing;
using Kv.Testing.Processes;

namespace Kv.Load.Clients;

/// <summary>Compares the client-side CPU time per operation of Kv.Client and dotnet-etcd. Both run alternately in this process against one server.</summary>
/// <param name="Rounds">Number of measured runs of each operation with each client, after one warm-up run.</param>
/// <param name="Time">Length of a run.</param>
internal sealed record ClientComparison(int Rounds, TimeSpan Time)
{
    private const int Callers = 16;
    private const int Keys = 1000;
    private const int ValueBytes = 256;

    /// <summary>The values are created beforehand, so that this does not count as the client's CPU time.</summary>
    private static readonly Dictionary<string, string> _values =
        Enumerable.Range(0, Keys).ToDictionary(static key => $"{key}", static key => TestValues.CreateText($"{key}", ValueBytes));

    /// <summary>Runs all and prints the table.</summary>
    public async Task RunAsync(ServerKind kind, string dataRoot)
    {
        using var server = await StartedServer.StartAsync(kind, dataRoot, members: 1);
        var url = $"http://{server.Client}";
        using (var filler = new OwnClient(url))
        {
            for (var key = 0; key < Keys; key++)
            {
                await filler.PutAsync($"{key}", _values[$"{key}"]);
            }
        }

        Console.WriteLine(
            string.Create(
                CultureInfo.InvariantCulture,
                $"CPU µs of the client's process an operation, {server.Name} as the server, {Callers} callers, values of {ValueBytes} bytes, "
                    + $"{Rounds} rounds of {Time.TotalSeconds:0.#} s, alternating; median (min..max)"));
        Console.WriteLine();
        Console.WriteLine($"| operation | {OwnClient.Title} | {DotnetEtcdClient.Title} | ratio |\n|---|---|---|---|");
        foreach (var (name, run) in new (string, Func<MeasuredClient, Task<double>>)[]
        {
            ("put", client => CallAsync(key => client.PutAsync(key, _values[key]))),
            ("get", client => CallAsync(key => GetAsync(client, key))),
            ("watch event", client => WatchAsync(client, server.Client.ToString())),
        })
        {
            var (mine, theirs) = (new List<double>(), new List<double>());
            for (var round = 0; round <= Rounds; round++)
            {
                foreach (var (create, results) in new (Func<MeasuredClient>, List<double>)[]
                {
                    (() => new OwnClient(url), mine), (() => new DotnetEtcdClient(url), theirs),
                })
                {
                    using var client = create();                 // a new client for each run, so that runs do not affect each other
                    await client.GetAsync("0");
                    var cost = await run(client);
                    await Console.Error.WriteLineAsync(FormattableString.Invariant($"  {name} round {round}/{Rounds} {client.Name}: {cost:0.0} µs"));
                    if (round > 0)                               // the first round includes JIT compilation
                    {
                        results.Add(cost);
                    }
                }
            }

            Console.WriteLine(FormattableString.Invariant($"| {name} | {Text(mine)} | {Text(theirs)} | {Table.Median(mine) / Table.Median(theirs):0.00}× |"));
        }
    }

    private static async Task GetAsync(MeasuredClient client, string key)
    {
        if (await client.GetAsync(key) != _values[key])
        {
            throw new InvalidDataException($"{client.Name} has read a wrong value of {key}.");
        }
    }

    private static string Text(List<double> costs) =>
        string.Create(CultureInfo.InvariantCulture, $"{Table.Median(costs):0.0} ({costs.Min():0.0}..{costs.Max():0.0})");

    /// <summary>Measures CPU microseconds per call, with one call in flight for each caller.</summary>
    private async Task<double> CallAsync(Func<string, Task> call)
    {
        var (begin, cpu) = (Stopwatch.GetTimestamp(), Environment.CpuUsage.TotalTime);
        var calls = await Task.WhenAll(Enumerable.Range(0, Callers).Select(async caller =>
        {
            var made = 0;
            for (; Stopwatch.GetElapsedTime(begin) < Time; made++)
            {
                await call($"{(caller + (made * Callers)) % Keys}");
            }

            return made;
        }));
        return (Environment.CpuUsage.TotalTime - cpu).TotalMicroseconds / calls.Sum();
    }

    /// <summary>CPU microseconds of an event, while another process writes.</summary>
    private async Task<double> WatchAsync(MeasuredClient client, string endpoint)
    {
        using var stop = new CancellationTokenSource();
        var (events, wrong) = (0L, 0L);
        var watching = client.WatchAsync(
            (key, value) =>
            {
                events++;                                        // both clients call from one thread at a time
                wrong += TestValues.Matches(key, value) ? 0 : 1;
            },
            stop.Token);
        var seconds = Time.TotalSeconds.ToString(CultureInfo.InvariantCulture);
        await using var writer = BackgroundProcess.Start(
            "dotnet",
            [
                typeof(ClientComparison).Assembly.Location, "run", "--endpoint", endpoint, "--workload",
                "put-1000", "--rounds", "1", "--warm-up", "0", "--seconds", seconds,
            ], static _ => { });
        var cpu = Environment.CpuUsage.TotalTime;
        await writer.Ended;
        var cost = (Environment.CpuUsage.TotalTime - cpu).TotalMicroseconds / events;
        await stop.CancelAsync();
        await watching;
        return events > 0 && wrong == 0 ? cost : throw new InvalidOperationException($"{client.Name} saw {events} events, {wrong} with a wrong value.");
    }
}
