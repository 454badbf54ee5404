using System.Diagnostics;
using Kv.Interop.SmallMachines;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.ClusterStatus;

[SystemTier(Suite.Timing, RunsAlone = true)]
public sealed class StatusTimeTests
{
    [InteropFact("etcdctl")]
    public async Task A_loaded_cluster_has_no_warning_and_root_gets_an_answer_while_members_hang()
    {
        await using var cluster = await ProcessCluster.StartAsync(3);
        var leader = await cluster.LeaderAsync();
        var followers = cluster.Where(member => member != leader).ToList();
        var shell = new OperatorShell([.. followers, leader]);
        await shell.GoneAsync("member-down");
        using var client = new StoreClient(leader);
        var load = client.PutAsync(keys: 20_000, valueBytes: 256, perTxn: 1);
        while (!load.IsCompleted)
        {
            await shell.DoAsync("kvactors status");
        }

        await load;
        await shell.EnableAuthAsync();

        followers[0].Pause();
        Assert.Matches($@"\n{followers[0].Name} .* unknown ", await AskAsync(shell, exitCode: 3));
        followers[1].Pause();
        await new OperatorShell(leader).FindingAsync("no-leader");
        Assert.Contains("no-backup", await AskAsync(shell, exitCode: 4), StringComparison.Ordinal);
        leader.Pause();
        Assert.Equal("", await AskAsync(shell, exitCode: 1));
    }

    [Fact]
    public async Task A_single_member_has_no_warning()
    {
        await using var member = await KvServer.StartAsync();

        Assert.StartsWith("Health: ok.", await AskAsync(new OperatorShell(member), exitCode: 0), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_member_of_a_release_without_the_command_is_reported_and_can_be_the_endpoint()
    {
        await using var cluster = new ProcessCluster(3);
        cluster[0].Build = await ReleasedBuild.AssemblyAsync(ReleasedBuild.LastWithoutStatus);
        await cluster.LaunchAsync();

        foreach (var shell in cluster.Select(static member => new OperatorShell(member)))
        {
            await shell.GoneAsync("member-down");
            Assert.Contains("certificates of a are not checked", await AskAsync(shell, exitCode: 3), StringComparison.Ordinal);
        }
    }

    private static async Task<string> AskAsync(OperatorShell shell, int exitCode)
    {
        var time = Stopwatch.StartNew();
        var status = await shell.RunAsync("kvactors status");

        Assert.InRange(time.Elapsed.TotalSeconds, 0, 5);
        Assert.True(status.ExitCode == exitCode, status.Output + status.Error);
        return status.Output;
    }
}
