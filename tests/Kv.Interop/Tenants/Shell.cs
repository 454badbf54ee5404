using Kv.Testing.Processes;

namespace Kv.Interop.Tenants;

/// <summary>Runs an operator's commands against a member.</summary>
internal static class Shell
{
    /// <summary>Runs Bash commands in the member's folder, with <c>kvactors</c> and the endpoint set. Returns both output streams.</summary>
    public static Task<string> RunAsync(this KvServer member, string commands) => Manual.RunAsync(
        $$"""
        kvactors() { {{KvServer.Host}} '{{KvServer.Assembly()}}' "$@"; }
        refused() { if "$@"; then echo "not refused: $*"; return 1; fi; }
        export -f kvactors
        export ETCDCTL_ENDPOINTS={{member.Url}}
        exec 2>&1
        {{commands}}
        """,
        member.Scratch);

    /// <summary>Starts a member with ZooKeeper's port and some settings.</summary>
    public static async Task<KvServer> StartAsync(int zooKeeperPort, string hocon, params string[] flags)
    {
        var member = KvServer.PrepareAlone();
        var file = Path.Combine(member.Scratch, "member.conf");
        await File.WriteAllTextAsync(file, hocon);
        member.UseFlags(["--bcrypt-cost=4", $"--hocon={file}", "--enable-zookeeper", $"--listen-zookeeper-urls=http://127.0.0.1:{zooKeeperPort}", .. flags]);
        await member.LaunchAsync();
        return member;
    }
}
