using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Tests directories of etcd 3.4 after a restore, which leaves the members of the saved cluster in the database.</summary>
[SystemTier(Suite.Core)]
public sealed class FormerMembersTests
{
    [InteropFact("etcdctl", "etcd")]
    public Task Only_current_members_prevent_a_takeover_when_the_changes_are_in_the_log() => CheckAsync("--snapshot-count=100000");

    [InteropFact("etcdctl", "etcd")]
    public Task Only_current_members_prevent_a_takeover_when_the_changes_are_in_a_snapshot() => CheckAsync("--snapshot-count=1");

    private static async Task CheckAsync(string snapshotFlag)
    {
        await using var member = KvServer.Prepare("m", snapshotFlag, "--heartbeat-interval=20", "--election-timeout=100");
        await RestoreFromOtherClusterAsync(member);
        member.Build = KvServer.Etcd;
        await member.LaunchAsync();
        var added = await CtlAsync(member, "member", "add", "learner", "--learner", $"--peer-urls=http://127.0.0.1:{FreePorts.Next()}");
        await WriteAndStopAsync(member);

        member.Build = null;
        member.EnsureStarted();
        member.ExpectExit();
        Assert.Equal(1, await member.EndAsync());
        Assert.Contains("a cluster of 2 members", member.Log, StringComparison.Ordinal);

        member.Build = KvServer.Etcd;
        await member.LaunchAsync();
        await CtlAsync(member, "member", "remove", added.Split(' ', StringSplitOptions.RemoveEmptyEntries)[1]);
        var members = await CtlAsync(member, "member", "list");
        await WriteAndStopAsync(member);

        member.Build = null;
        member.UseFlags();
        await member.LaunchAsync();
        await CtlAsync(member, "put", "c", "3");
        await member.KillAsync();
        await member.LaunchAsync();
        Assert.Equal(members, await CtlAsync(member, "member", "list"));
        Assert.Equal("a\n1\nb\n2\nc\n3\n", await CtlAsync(member, "get", "", "--prefix"));
    }

    private static async Task RestoreFromOtherClusterAsync(KvServer member)
    {
        await using var origin = await KvServer.StartBuildAsync(KvServer.Etcd, "--heartbeat-interval=20", "--election-timeout=100");
        var saved = Path.Combine(origin.Scratch, "saved.db");
        await CtlAsync(origin, "snapshot", "save", saved);
        await CtlAsync(
            origin, "snapshot", "restore", saved, $"--data-dir={member.DataDir}", $"--name={member.Name}",
            $"--initial-cluster={member.Name}={member.PeerUrl}", $"--initial-advertise-peer-urls={member.PeerUrl}");
    }

    /// <summary>With <c>--snapshot-count=1</c>, two writes make etcd save a snapshot.</summary>
    private static async Task WriteAndStopAsync(KvServer member)
    {
        await CtlAsync(member, "put", "a", "1");
        await CtlAsync(member, "put", "b", "2");
        await member.TerminateAsync();
    }

    private static async Task<string> CtlAsync(KvServer member, params string[] arguments) => (await Command.RunAsync(
        "etcdctl", ["--endpoints", member.Endpoint, "--dial-timeout=20s", "--command-timeout=30s", .. arguments],
        variables: new Dictionary<string, string> { ["ETCDCTL_API"] = "3" })).Succeeded();
}
