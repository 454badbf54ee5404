using Kv.Load.Servers;

namespace Kv.Load.Figures;

/// <summary>Raises the rate of puts in steps, for each server until it is saturated.</summary>
internal static class LatencyUnderLoad
{
    private const double FirstRate = 1000, Step = 2500;

    /// <summary>Returns the medians by rising rate. Each server's last point is saturated.</summary>
    public static async Task<IReadOnlyList<LoadPoint>> MeasureAsync(ServerKind ours, Plan plan)
    {
        var points = new List<LoadPoint>();
        List<ServerKind> kinds = [ours, ServerKind.Etcd];
        for (var rate = FirstRate; kinds.Count > 0; rate = NextRate(rate))
        {
            points.AddRange(await MeasureRateAsync(kinds, rate, plan));
            kinds.RemoveAll(kind => points.Any(point => point.Server == kind.Name && point.IsSaturated));
        }

        return points;
    }

    /// <summary>The first multiple of 2,500 that is at least 30 % higher, so that a faster machine needs only a few more steps.</summary>
    public static double NextRate(double rate) => Math.Ceiling(rate * 1.3 / Step) * Step;

    /// <summary>Uses new clusters, so that the history of the lower rates has no effect.</summary>
    private static async Task<IReadOnlyList<LoadPoint>> MeasureRateAsync(List<ServerKind> kinds, double rate, Plan plan)
    {
        var servers = new List<StartedServer>();
        try
        {
            foreach (var kind in kinds)
            {
                servers.Add(await StartedServer.StartAsync(kind, plan.DataRoot, plan.Members));
                await OfferAsync(servers[^1], rate, plan.WarmUp);
            }

            var runs = new List<LoadPoint>();
            for (var round = 1; round <= plan.Rounds; round++)
            {
                foreach (var server in servers)
                {
                    var run = await OfferAsync(server, rate, plan.Time);
                    runs.Add(run);
                    await Console.Error.WriteLineAsync($"  {rate} puts/s round {round}/{plan.Rounds} {server.Name}: {run.Achieved:0}, p99 {run.P99Ms:0.0} ms");
                }
            }

            return [.. runs.GroupBy(static run => run.Server, static (_, rounds) => LoadPoint.Median([.. rounds]))];
        }
        finally
        {
            servers.ForEach(static server => server.Dispose());
        }
    }

    private static async Task<LoadPoint> OfferAsync(Target server, double rate, TimeSpan time)
    {
        // Attempts have no time limit here, because repeating slow puts would add to the offered load.
        var puts = await OpenLoop.RunAsync(server, rate, TimeSpan.MaxValue, _ => Task.Delay(time));
        return LoadPoint.Of(server.Name, rate, puts);
    }
}
