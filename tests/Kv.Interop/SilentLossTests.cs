using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Tests with real programs that a snapshot and a bootstrap are refused where they would lose data.</summary>
[SystemTier(Suite.Operations)]
public sealed class SilentLossTests
{
    [InteropFact("etcdctl")]
    public async Task A_survivor_gives_a_complete_snapshot_after_SIGTERM_and_none_after_SIGKILL()
    {
        await using var members = await ProcessCluster.StartAsync(3);
        var survivor = members[0];
        (await CtlAsync("--endpoints", survivor.Endpoint, "put", "k", "v")).Succeeded();
        await Task.WhenAll(members.Skip(1).Select(static member => member.KillAsync()));
        await survivor.TerminateAsync();
        survivor.UseFlags("--experimental-wait-cluster-ready-timeout=10ms");
        await survivor.LaunchAsync();
        var file = Path.Combine(survivor.Scratch, "survivor.db");
        (await CtlAsync("--endpoints", survivor.Endpoint, "snapshot", "save", file)).Succeeded();
        Assert.Contains("\"revision\":2,", (await CtlAsync("snapshot", "status", file, "-w", "json")).Succeeded(), StringComparison.Ordinal);

        await survivor.KillAsync();
        await survivor.LaunchAsync();
        var refused = await CtlAsync("--endpoints", survivor.Endpoint, "snapshot", "save", file);
        Assert.Contains("code = FailedPrecondition", refused.Error, StringComparison.Ordinal);
        Assert.Contains("kvactors recover", refused.Error, StringComparison.Ordinal);

        await survivor.KillAsync();
        var saved = await Command.RunAsync(KvServer.Host, [KvServer.Assembly(), $"--data-dir={survivor.DataDir}", $"--save-snapshot={file}.offline"]);
        Assert.StartsWith("warning: this member has no record of a graceful stop", saved.Succeeded(), StringComparison.Ordinal);
    }

    [InteropFact("etcd")]
    public async Task A_member_does_not_join_an_etcd_and_names_the_takeover()
    {
        await using var etcd = KvServer.Prepare("old");
        etcd.Build = KvServer.Etcd;
        await etcd.LaunchAsync();
        await using var member = KvServer.Prepare("new");
        member.UseFlags($"--initial-cluster=old={etcd.PeerUrl},new={member.PeerUrl}", "--initial-cluster-state=existing");
        var refused = await Assert.ThrowsAsync<InvalidOperationException>(member.LaunchAsync);
        Assert.Contains($"an etcd answers at {etcd.PeerUrl}", refused.Message, StringComparison.Ordinal);
        Assert.Contains("--take-over-from", refused.Message, StringComparison.Ordinal);
    }

    private static Task<CommandResult> CtlAsync(params string[] arguments) =>
        Command.RunAsync("etcdctl", arguments, variables: new Dictionary<string, string> { ["ETCDCTL_API"] = "3" });
}
