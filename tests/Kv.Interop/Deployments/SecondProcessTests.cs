using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.Deployments;

/// <summary>Pauses m3, and starts a copy of its directory on another host. The copy calls the others, and so takes its place.</summary>
[SystemTier(Suite.Operations)]
public sealed class SecondProcessTests
{
    [InteropFact("network-namespaces", "etcdctl")]
    public async Task A_write_that_the_copy_has_acknowledged_survives_the_return_of_the_original()
    {
        await using var cluster = await HostCluster.CreateAsync();
        await using var copy = KvServer.Prepare("m3");
        await ReplaceAsync(cluster, copy);
        await cluster[2].TerminateAsync();
        await Eventually.ReturnsAsync(() => cluster.ShellFor(1).RunAsync("etcdctl put acknowledged yes"), static run => run.ExitCode == 0);
        await Task.WhenAll(cluster[1].KillAsync(), copy.KillAsync());

        cluster[3].Resume();
        cluster[2].EnsureStarted();
        await cluster[3].LogHasAsync("does not vote or acknowledge writes until enough other members have answered");
        await cluster.StartAsync(1);

        await cluster.AssertReplicatesAsync(from: 3, to: 2);
        Assert.Equal("yes\n", await cluster.ShellFor(3).DoAsync("etcdctl get acknowledged --print-value-only"));
    }

    [InteropFact("network-namespaces", "etcdctl")]
    public async Task The_original_exits_if_it_returns_while_the_copy_serves()
    {
        await using var cluster = await HostCluster.CreateAsync();
        await using var copy = KvServer.Prepare("m3");
        await ReplaceAsync(cluster, copy);

        // A member records the copy's run when it hears that the copy has caught up. Until then it prefers the original.
        var run = RecordOf(copy).Incarnations.Except(RecordOf(cluster[3]).Incarnations).Min();
        bool KnowsRun(KvServer member) => RecordOf(member).Peers.Values.Any(runs => runs.Contains(run));
        await Eventually.HoldsAsync(() => KnowsRun(cluster[1]) && KnowsRun(cluster[2]));
        cluster[3].Resume();

        await cluster[3].LogHasAsync("this is a second process with its identity");
        Assert.Equal(1, await cluster[3].EndAsync());
        await cluster.AssertReplicatesAsync(from: HostCluster.OperatorHost, to: 1);
    }

    [InteropFact("network-namespaces", "etcdctl")]
    public async Task One_of_the_two_exits_if_the_original_returns_while_the_copy_takes_its_place()
    {
        await using var cluster = await HostCluster.CreateAsync();
        await using var copy = KvServer.Prepare("m3");
        await ReplaceAsync(cluster, copy);

        cluster[3].Resume();

        await Eventually.HoldsAsync(() => !cluster[3].IsRunning || !copy.IsRunning);
        var loser = copy.IsRunning ? cluster[3] : copy;
        Assert.Equal(1, await loser.EndAsync());
        await loser.LogHasAsync("this is a second process with its identity");
        await cluster.AssertReplicatesAsync(from: loser == copy ? 3 : HostCluster.OperatorHost, to: 1);
    }

    private static IncarnationRecord RecordOf(KvServer member) =>
        IncarnationRecordJson.FromJson(File.ReadAllBytes(Path.Combine(member.DataDir, "member", "kvactors-run")));

    private static async Task ReplaceAsync(HostCluster cluster, KvServer copy)
    {
        await cluster.StartAllAsync();
        await cluster.AssertReplicatesAsync(from: 1, to: 3);
        await cluster[3].TerminateAsync();
        (await Command.RunAsync("cp", ["-r", cluster[3].DataDir, copy.DataDir])).Succeeded();
        await cluster.StartAsync(3);
        await cluster.AssertReplicatesAsync(from: 3, to: 2);
        cluster[3].Pause();
        await Task.WhenAll(cluster[1].LogHasAsync("no message was received"), cluster[2].LogHasAsync("no message was received"));

        copy.Launcher = cluster.Network.LauncherOf(HostCluster.OperatorHost);
        copy.UseFlags("--listen-client-urls=http://0.0.0.0:2379", $"--advertise-client-urls={HostCluster.ClientUrlOf(HostCluster.OperatorHost)}");
        await copy.LaunchAsync();
        await cluster.AssertReplicatesAsync(from: HostCluster.OperatorHost, to: 2);
    }
}
