using Kv.Interop.ClusterStatus;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.Deployments;

/// <summary>Tests that a root password protects the peer port, with real processes and beside the latest release.</summary>
[SystemTier(Suite.Core)]
public sealed class PeerAccessTests
{
    private const string Password = "secret-word", Root = $"etcdctl --user root:{Password} --command-timeout=30s";

    private static readonly string[] _withPassword = ["env", $"ETCD_ROOT_PASSWORD={Password}"];

    [InteropFact("etcdctl", "curl")]
    public async Task A_replica_gets_data_only_with_the_root_password()
    {
        string[] flags = ["--bcrypt-cost=4", "--manage-members", "--cluster-size=1"];
        await using var member = await KvServer.StartUnderAsync(_withPassword, flags);
        var shell = new OperatorShell(member);
        await shell.DoAsync($"{Root} put key hidden-value");
        await using var replica = KvServer.Prepare("replica", [.. flags, "--replica", $"--initial-cluster={member.Name}={member.PeerUrl}"]);

        replica.EnsureStarted();
        replica.ExpectExit();

        Assert.Equal(1, await replica.EndAsync());
        Assert.Contains("ETCD_ROOT_PASSWORD", replica.Log, StringComparison.Ordinal);
        await shell.DoAsync($"! grep -r hidden-value {replica.DataDir} && ! curl -sf {member.PeerUrl}/members");

        replica.Launcher = _withPassword;
        await replica.LaunchAsync();
        await new OperatorShell(replica).DoAsync($"{Root} get key | grep hidden-value");
    }

    [InteropFact("etcdctl")]
    public async Task A_member_that_etcdctl_has_added_joins_with_the_printed_flags_alone()
    {
        await using var member = await KvServer.StartUnderAsync(_withPassword, "--bcrypt-cost=4");
        await using var added = KvServer.Prepare("added", "--initial-cluster-state=existing");
        added.InitialCluster = $"{member.Name}={member.PeerUrl},{added.Name}={added.PeerUrl}";
        await new OperatorShell(member).DoAsync($"{Root} put key hidden-value && {Root} member add added --peer-urls={added.PeerUrl}");

        await added.LaunchAsync();

        await new OperatorShell(added).DoAsync($"{Root} get key | grep hidden-value");
    }

    [InteropFact("etcdctl", "curl", "history")]
    public async Task A_cluster_of_the_latest_release_updates_one_member_at_a_time_and_is_then_closed_to_that_release()
    {
        var released = await ReleasedBuild.AssemblyAsync(ReleasedBuild.Latest);
        await using var cluster = await new ProcessCluster(3, configure: member =>
        {
            member.Build = released;
            member.UseFlags("--bcrypt-cost=4", "--snapshot-count=2");          // so that the release's checkpoints drop the keys
        }).StartAsync();
        await new OperatorShell(cluster[0]).DoAsync($"etcdctl user add root:{Password} && etcdctl user grant-role root root && etcdctl auth enable");

        await RestartAsync(cluster, 0, build: null);
        await RestartAsync(cluster, 1, build: null);
        await RestartAsync(cluster, 0, released);
        await RestartAsync(cluster, 0, build: null);
        await RestartAsync(cluster, 2, build: null);

        // Each member learns again the keys that it has dropped before its update.
        foreach (var member in cluster)
        {
            var counting = $"curl -sf -u root:{Password} {member.PeerUrl}/members | grep -o '\"key\"' | wc -l";
            await Eventually.ReturnsAsync(() => new OperatorShell(member).RunAsync(counting), static result => result.Output.Trim() == "3");
        }

        await cluster[2].TerminateAsync();
        cluster[2].Build = released;
        cluster[2].EnsureStarted();
        await cluster[2].LogHasAsync("Release 0.5.0 cannot return");
    }

    /// <summary>Restarts a member with a build, and writes through every member.</summary>
    private static async Task RestartAsync(ProcessCluster cluster, int index, string? build)
    {
        await cluster[index].TerminateAsync();
        cluster[index].Build = build;
        await cluster[index].LaunchAsync();
        foreach (var member in cluster)
        {
            await Eventually.ReturnsAsync(() => new OperatorShell(member).RunAsync($"{Root} put key value"), static result => result.ExitCode == 0);
        }
    }
}
