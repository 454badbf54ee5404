using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json.Nodes;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.ContinuousBackups;

/// <summary>Loses three real members and their disks, and restores them from a real S3 server. The backup has its default intervals.</summary>
[SystemTier(Suite.Core)]
public sealed class LostSiteTests(ITestOutputHelper output)
{
    [InteropFact("etcdctl", S3Server.Program)]
    public Task A_lost_site_is_restored_without_a_gap_and_then_to_an_earlier_time() => LoseAndRestoreAsync(output);

    /// <summary>The test with a time limit. The simulation's <c>BackupScenario</c> checks it for every write.</summary>
    [SystemTier(Suite.Timing)]
    public sealed class Timed(ITestOutputHelper output)
    {
        private static readonly TimeLimit _limit = new(seconds: 10, checksMaximum: TestLength.IsLong);

        [InteropFact("etcdctl", S3Server.Program)]
        public Task A_lost_site_loses_only_its_last_seconds() => _limit.CheckAsync("the age of the oldest lost write", () => LoseAndRestoreAsync(output));
    }

    /// <summary>Checks both restores, and returns the age that the oldest lost write had when the site was lost.</summary>
    private static async Task<TimeSpan> LoseAndRestoreAsync(ITestOutputHelper output)
    {
        await using var cluster = await S3Cluster.StartAsync(members: 3);
        var lease = (await cluster.CtlAsync("lease", "grant", "3600")).Split(' ')[1];
        await cluster.CtlAsync("user", "add", "alice:secret");
        await cluster.CtlAsync("put", "leased", "v", $"--lease={lease}");
        var revision = (long)JsonNode.Parse(await cluster.CtlAsync("put", "deleted", "by mistake", "-w", "json"))!["header"]!["revision"]!;

        using var over = new CancellationTokenSource();
        var acknowledged = new ConcurrentQueue<(string Key, long Time)>();
        var writer = WriteAsync(cluster, acknowledged, over.Token);
        DateTimeOffset beforeMistake;
        long killed;
        try
        {
            await Eventually.HoldsAsync(() => !acknowledged.IsEmpty);
            var first = await cluster.NextUploaderAsync(cluster.Members);
            beforeMistake = DateTimeOffset.UtcNow;
            await cluster.CtlAsync("del", "deleted");
            var afterMistake = (DateTimeOffset.UtcNow - DateTimeOffset.UnixEpoch).TotalSeconds;
            await first.KillAsync();
            var next = await cluster.NextUploaderAsync([.. cluster.Members.Except([first])]);
            await Eventually.ReturnsAsync(() => cluster.MetricAsync("newest_write_timestamp_seconds", [next]), newest => newest[0] > afterMistake);
            await first.LaunchAsync();
            killed = Stopwatch.GetTimestamp();
            await cluster.DestroyAsync();
        }
        finally
        {
            await over.CancelAsync();
        }

        var file = Path.Combine(cluster.Folder, "earlier.db");
        var commands = await Task.WhenAll(cluster.BackupsAsync("--verify"), cluster.BackupsAsync($"--export={file}", $"--restore-to={revision}"));
        output.WriteLine(string.Concat(commands.Select(static command => command.Succeeded())));
        Assert.DoesNotContain("gap:", commands[0].Output, StringComparison.Ordinal);
        var status = await Command.RunAsync(Command.Exists("etcdutl") ? "etcdutl" : "etcdctl", ["snapshot", "status", file, "-w", "json"]);
        Assert.Equal(revision, (long)JsonNode.Parse(status.Succeeded())!["revision"]!);

        await writer;
        await cluster.LaunchAsync($"--restore-from={S3Cluster.Location}");
        var restored = (await cluster.CtlAsync("get", "--prefix", "w/", "--keys-only")).Split('\n').ToHashSet();
        var lost = acknowledged.SkipWhile(write => restored.Contains(write.Key)).ToList();
        var loss = lost is [var oldest, ..] ? Stopwatch.GetElapsedTime(oldest.Time, killed) : TimeSpan.Zero;
        output.WriteLine($"lost {lost.Count} of {acknowledged.Count} acknowledged writes, those of the last {loss.TotalSeconds:F1} s");
        Assert.DoesNotContain(lost, write => restored.Contains(write.Key));
        Assert.True(lost.Count < acknowledged.Count, "all writes are lost");
        Assert.Contains("attached keys([leased])", await cluster.CtlAsync("lease", "timetolive", lease, "--keys"), StringComparison.Ordinal);
        Assert.Equal(("alice\n", ""), (await cluster.CtlAsync("user", "list"), await cluster.CtlAsync("get", "deleted")));

        await cluster.Members.KillAsync();
        await cluster.RecoverAsync($"{beforeMistake:O}");
        await cluster.LaunchAsync();
        Assert.Equal("deleted\nby mistake\n", await cluster.CtlAsync("get", "deleted"));
        return loss;
    }

    /// <summary>Writes one key after another, and records those that were acknowledged.</summary>
    private static async Task WriteAsync(S3Cluster cluster, ConcurrentQueue<(string Key, long Time)> acknowledged, CancellationToken over)
    {
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        for (var i = 0; !over.IsCancellationRequested; i++)
        {
            if ((await cluster.TryCtlAsync(["--command-timeout=1s", "put", $"w/{i}", "v"])).ExitCode == 0)
            {
                acknowledged.Enqueue(($"w/{i}", Stopwatch.GetTimestamp()));
            }

            await pace.WaitForNextTickAsync(CancellationToken.None);
        }
    }
}
