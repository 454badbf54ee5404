using Kv.Chaos.Faults;
using Kv.Chaos.Servers;
using Kv.Testing.History;

namespace Kv.Chaos;

/// <summary>Runs rounds of faults on one cluster, each followed by recovery and checks. Stops at the first violation.</summary>
internal static class ChaosRun
{
    /// <summary>Runs to the end.</summary>
    public static async Task<ChaosReport> RunAsync(ChaosOptions options, CancellationToken cancellation = default)
    {
        // A low count of entries between snapshots, so that a member that was away needs one.
        string[] flags = options.UpdateTo is null ? ["--snapshot-count=1000"] : RollingUpdate.Flags;
        await using var cluster = await ChaosCluster.StartAsync(
            options.Kind, proxies: true, options.FillDisk, options.PeerTls, options.SlowSyncs, options.Build, flags);
        options.Log(
            $"seed {options.Seed}, {options.Kind}{(options.PeerTls ? ", TLS between members" : "")}, "
                + $"{options.Time.TotalSeconds:F0}s of faults{(cluster.Fillable is null ? ", no disk to fill" : "")}");
        var (rounds, initial, left, kept) = (new List<RoundReport>(), KvState.Empty, options.Time, (string?)null);
        IReadOnlyList<Operation> late = [];
        while (left > TimeSpan.Zero && !cancellation.IsCancellationRequested)
        {
            var time = left < options.Round * 1.5 ? left : options.Round;
            if (options.SlowSyncs)
            {
                options.Log($"syncs are delayed: {cluster.DelaySyncs(ClientSeed.Of(options.Seed + rounds.Count, "syncs"))}");
            }

            var round = new ChaosRound(options with { Seed = options.Seed + rounds.Count, Time = time }, cluster, initial, late);
            var report = await round.RunAsync(cancellation);
            rounds.Add(report);
            options.Log(report.ToString());
            left -= time;
            if (report.Violations.Count > 0 || report.Final is null)
            {
                kept = Keep(options, cluster, round);
                break;
            }

            (initial, late) = (report.Final, round.StillUnknown);
        }

        return new ChaosReport(rounds, kept) { DelayedSyncs = [.. cluster.Members.Select(static member => member.Syncs?.Count).OfType<long>()] };
    }

    private static string Keep(ChaosOptions options, ChaosCluster cluster, ChaosRound round)
    {
        var folder = options.KeepIn ?? Directory.CreateTempSubdirectory("kv-chaos-kept-").FullName;
        cluster.KeepLogs(folder);
        File.WriteAllLines(Path.Combine(folder, "history.txt"), round.Lines());
        return folder;
    }
}
