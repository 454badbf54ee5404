using System.Diagnostics;
using System.Text.Json.Nodes;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.ContinuousBackups;

/// <summary>Loses three real members and their disks, and restores them from a real S3 server. The backup has its default intervals.</summary>
[SystemTier(Suite.Timing)]
public sealed class LostSiteTests(ITestOutputHelper output)
{
    [InteropFact("etcdctl", S3Server.Program)]
    public async Task A_lost_site_is_restored_without_more_than_its_last_seconds_and_then_to_an_earlier_time()
    {
        await using var cluster = await S3Cluster.StartAsync(members: 3);
        var lease = (await cluster.CtlAsync("lease", "grant", "3600")).Split(' ')[1];
        await cluster.CtlAsync("user", "add", "alice:secret");
        await cluster.CtlAsync("put", "leased", "v", $"--lease={lease}");
        var revision = (long)JsonNode.Parse(await cluster.CtlAsync("put", "deleted", "by mistake", "-w", "json"))!["header"]!["revision"]!;

        using var over = new CancellationTokenSource();
        var writer = WriteAsync(cluster, over.Token);
        DateTimeOffset beforeMistake;
        long killed;
        try
        {
            var first = await cluster.NextUploaderAsync(cluster.Members);
            beforeMistake = DateTimeOffset.UtcNow;
            await cluster.CtlAsync("del", "deleted");
            await first.KillAsync();
            await cluster.NextUploaderAsync([.. cluster.Members.Except([first])]);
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

        var acknowledged = await writer;
        await cluster.LaunchAsync($"--restore-from={S3Cluster.Location}");
        var restored = (await cluster.CtlAsync("get", "--prefix", "w/", "--keys-only")).Split('\n').ToHashSet();
        var lost = acknowledged.SkipWhile(write => restored.Contains(write.Key)).ToList();
        var loss = lost is [var oldest, ..] ? Stopwatch.GetElapsedTime(oldest.Time, killed) : TimeSpan.Zero;
        output.WriteLine($"lost {lost.Count} of {acknowledged.Count} acknowledged writes, those of the last {loss.TotalSeconds:F1} s");
        Assert.DoesNotContain(lost, write => restored.Contains(write.Key));
        Assert.True(lost.Count < acknowledged.Count && loss <= TimeSpan.FromSeconds(10), $"the writes of the last {loss} are lost");
        Assert.Contains("attached keys([leased])", await cluster.CtlAsync("lease", "timetolive", lease, "--keys"), StringComparison.Ordinal);
        Assert.Equal(("alice\n", ""), (await cluster.CtlAsync("user", "list"), await cluster.CtlAsync("get", "deleted")));

        await cluster.Members.KillAsync();
        await cluster.RecoverAsync($"{beforeMistake:O}");
        await cluster.LaunchAsync();
        Assert.Equal("deleted\nby mistake\n", await cluster.CtlAsync("get", "deleted"));
    }

    /// <summary>Writes one key after another, and returns those that were acknowledged.</summary>
    private static async Task<List<(string Key, long Time)>> WriteAsync(S3Cluster cluster, CancellationToken over)
    {
        var acknowledged = new List<(string, long)>();
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        for (var i = 0; !over.IsCancellationRequested; i++)
        {
            if ((await cluster.TryCtlAsync(["--command-timeout=1s", "put", $"w/{i}", "v"])).ExitCode == 0)
            {
                acknowledged.Add(($"w/{i}", Stopwatch.GetTimestamp()));
            }

            await pace.WaitForNextTickAsync(CancellationToken.None);
        }

        return acknowledged;
    }
}
