using Kv.Load.Servers;
using Kv.Load.Workloads;

namespace Kv.Load.Beside;

/// <summary>Measures how background work slows a server's writes: clients put keys with and without it, alternately.</summary>
/// <param name="Rounds">Number of measured runs of each variant, after one warm-up run.</param>
/// <param name="Time">Longest run.</param>
/// <param name="Members">Processes of the server.</param>
/// <param name="Clients">Number of concurrent puts, ten per connection.</param>
internal sealed record SideWorkComparison(int Rounds, TimeSpan Time, int Members, int Clients)
{
    private static readonly TimeSpan _step = TimeSpan.FromMilliseconds(500);

    /// <summary>Runs both and prints the table.</summary>
    public async Task RunAsync(ServerKind kind, string dataRoot, string name)
    {
        var folder = Directory.CreateDirectory(Path.Combine(dataRoot, $"kv-load-beside-{Guid.NewGuid():N}"));
        try
        {
            using var work = SideWork.All[name](folder.FullName);

            // Each run starts with an equally short history.
            using var server = await StartedServer.StartAsync(
                kind with { Arguments = [.. kind.Arguments, .. work.Flags, "--auto-compaction-retention=5s"] }, dataRoot, Members);
            await work.PrepareAsync(server);
            using var connections = await Connections.OpenAsync(server, (Clients + 9) / 10);
            var (without, with) = (new List<(double Rate, double P99)>(), new List<(double Rate, double P99)>());
            for (var round = 0; round <= Rounds; round++)
            {
                await work.BeginAsync(server);
                var on = await PutAsync(server, connections, () => work.IsOn);
                await work.EndAsync();
                var off = await PutAsync(server, connections, static () => true);
                await Console.Error.WriteLineAsync(FormattableString.Invariant($"  round {round}/{Rounds}: {on.Rate:0} puts/s with, {off.Rate:0} without"));
                if (round > 0)
                {
                    with.Add(on);
                    without.Add(off);
                }
            }

            await StoredValues.CheckAsync(server);
            Console.WriteLine($"| {Clients} clients, medians of {Rounds} rounds | beside {name} | without | ratio |\n|---|---|---|---|");
            Print("puts a second", static run => run.Rate);
            Print("p99, µs", static run => run.P99);
            if (work.Messages is { } messages)
            {
                Console.WriteLine(FormattableString.Invariant($"| messages of the actors a second | {messages / ((Rounds + 1) * Time.TotalSeconds):0} | | |"));
            }

            void Print(string figure, Func<(double Rate, double P99), double> of)
            {
                var (a, b) = (Table.Median([.. with.Select(of)]), Table.Median([.. without.Select(of)]));
                Console.WriteLine(FormattableString.Invariant($"| {figure} | {a:0} | {b:0} | {a / b:0.00}× |"));
            }
        }
        finally
        {
            folder.Delete(recursive: true);
        }
    }

    private async Task<(double Rate, double P99)> PutAsync(Target server, Connections connections, Func<bool> goesOn)
    {
        var (elapsed, latencies) = (TimeSpan.Zero, new Latencies());
        do
        {
            var first = latencies.Count;
            var loop = new ClosedLoop("/etcdserverpb.KV/Put", (i, scratch) => KvWorkloads.MakePut(scratch, "put/", (first + i) % 100_000), maxBytes: 1024);
            var (took, each) = await loop.RunAsync(connections, Clients, _step);
            loop.ThrowIfFailed(server);
            elapsed += took;
            latencies.Add(each);
        }
        while (elapsed < Time && goesOn());

        return (latencies.Count / elapsed.TotalSeconds, latencies.Quantile(0.99));
    }
}
