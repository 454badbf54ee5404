namespace Kv.Chaos.Pressure;

/// <summary>Carries out a <see cref="Disruption"/>.</summary>
internal static class Disruptor
{
    /// <summary>Disrupts the members until the load ends, and then repairs them.</summary>
    public static Task RunAsync(Disruption disruption, PressureCluster cluster, PressureMember leader, CancellationToken end)
    {
        var follower = cluster.Members.FirstOrDefault(member => member != leader, leader).Server;
        return disruption switch
        {
            Disruption.StalledDisks => AlternateAsync(() => DelaySyncs(cluster, TimeSpan.FromHours(1)), 2000, () => DelaySyncs(cluster, default), 2000, end),
            Disruption.ThrottledLeader => AlternateAsync(leader.Server.Pause, 70, leader.Server.Resume, 30, end),
            Disruption.ThrottledFollower => AlternateAsync(follower.Pause, 70, follower.Resume, 30, end),
            Disruption.PausedFollower => AlternateAsync(follower.Pause, Timeout.Infinite, follower.Resume, 0, end),
            _ => Task.CompletedTask,
        };
    }

    private static void DelaySyncs(PressureCluster cluster, TimeSpan delay)
    {
        foreach (var server in cluster.Servers)
        {
            server.Syncs!.Delay = delay;
        }
    }

    private static async Task AlternateAsync(Action disrupt, int disruptedMs, Action repair, int repairedMs, CancellationToken end)
    {
        while (!end.IsCancellationRequested)
        {
            disrupt();
            await Task.Delay(disruptedMs, end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            repair();
            await Task.Delay(repairedMs, end).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }
}
