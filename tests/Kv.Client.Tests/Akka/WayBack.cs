using Kv.Testing;
using Kv.Testing.Processes;

namespace Kv.Client.Tests.Akka;

/// <summary>A way in which an operator, or an accident, makes a cluster continue from an earlier state.</summary>
/// <param name="Members">The size of the cluster.</param>
/// <param name="KeepAsync">Keeps the present state. The cluster serves afterwards.</param>
/// <param name="PrepareAsync">Prepares the stopped members to continue from that state, and returns those to start.</param>
internal sealed record WayBack(int Members, Func<ProcessCluster, Task> KeepAsync, Func<ProcessCluster, Task<IEnumerable<KvServer>>> PrepareAsync)
{
    public static IReadOnlyDictionary<string, WayBack> All { get; } = new Dictionary<string, WayBack>
    {
        ["restore at start-up"] = new(1, SaveSnapshotAsync, RestoreAtStartAsync),
        ["recover --restore-from"] = new(3, SaveSnapshotAsync, RestoreByCommandAsync),
        ["continuous backup"] = new(1, UploadAsync, RestoreAtStartAsync),
        ["scheduled backup"] = new(1, ScheduleAsync, RestoreAtStartAsync),
        ["salvage"] = new(1, SalvageAsync, RestoreByCommandAsync),
        ["copied directory"] = new(1, CopyAsync, PutCopiesBackAsync),
        ["copied majority"] = new(3, CopyAsync, PutCopiesBackAsync),
        ["recover"] = new(3, StopFirstAsync, RecoverFirstAsync),
        ["recover on a replica"] = new(2, StopFirstAsReplicaAsync, RecoverReplicaAsync),
        ["--force-new-cluster"] = new(3, StopFirstAsync, ForceFirstAsync),
    };

    private static string Kept(KvServer member) => Path.Combine(member.Scratch, "kept");

    private static async Task SaveSnapshotAsync(ProcessCluster cluster)
    {
        await using var kv = await CaughtUpAsync(cluster[0]);
        await using var snapshot = await kv.Maintenance.OpenSnapshotAsync();
        await using var file = File.Create(Kept(cluster[0]));
        await snapshot.CopyToAsync(file);
    }

    private static Task UploadAsync(ProcessCluster cluster) => BackUpAsync(cluster[0], "--backup-to", "uploaded a base");

    private static Task ScheduleAsync(ProcessCluster cluster) => BackUpAsync(cluster[0], "--backup-dir", "saved and verified a backup");

    private static async Task BackUpAsync(KvServer member, string flag, string done)
    {
        await member.TerminateAsync();
        member.UseFlags($"{flag}={Directory.CreateDirectory(Kept(member)).FullName}");
        await member.LaunchAsync();
        await member.LogHasAsync(done);
        await member.TerminateAsync();                         // uploads the last changes
        member.UseFlags();
        await member.LaunchAsync();
    }

    private static async Task SalvageAsync(ProcessCluster cluster)
    {
        var member = cluster[0];
        await member.TerminateAsync();
        await RunAsync($"--data-dir={member.DataDir}", $"--save-snapshot={Kept(member)}");
        await member.LaunchAsync();
    }

    private static async Task CopyAsync(ProcessCluster cluster)
    {
        await cluster.KillAsync();
        foreach (var member in cluster)
        {
            (await Command.RunAsync("cp", ["-a", member.DataDir, Kept(member)])).Succeeded();
        }

        await cluster.LaunchAsync();
    }

    private static async Task StopFirstAsync(ProcessCluster cluster)
    {
        await using var kv = await CaughtUpAsync(cluster[0]);
        await cluster[0].TerminateAsync();
    }

    private static async Task StopFirstAsReplicaAsync(ProcessCluster cluster)
    {
        var (replica, voter) = (cluster[0], cluster[1]);
        await voter.TerminateAsync();
        voter.UseFlags("--strict-reconfig-check=false");       // the check refuses changes soon after a start
        await voter.LaunchAsync();
        await using var kv = new KvClient(voter.Url);
        var members = await kv.Cluster.ListMembersAsync();
        replica.ExpectExit();
        await kv.Cluster.RemoveMemberAsync(members.Single(member => member.Name == replica.Name).Id);
        await replica.EndAsync();
        Directory.Delete(replica.DataDir, recursive: true);
        await Eventually.HoldsAsync(async () => (await kv.Maintenance.GetStatusAsync()).IsLeader);
        await kv.Cluster.AddLearnerAsync(replica.PeerUrl);
        replica.UseFlags("--initial-cluster-state=existing", "--replica");
        await replica.LaunchAsync();
        await StopFirstAsync(cluster);
    }

    private static Task<IEnumerable<KvServer>> RestoreAtStartAsync(ProcessCluster cluster)
    {
        Directory.Delete(cluster[0].DataDir, recursive: true);
        cluster[0].UseFlags($"--restore-from={Kept(cluster[0])}");
        return Task.FromResult<IEnumerable<KvServer>>(cluster);
    }

    private static async Task<IEnumerable<KvServer>> RestoreByCommandAsync(ProcessCluster cluster)
    {
        await Task.WhenAll(cluster.Select(member => RecoverAsync(cluster, member, $"--restore-from={Kept(cluster[0])}")));
        return cluster;
    }

    private static Task<IEnumerable<KvServer>> PutCopiesBackAsync(ProcessCluster cluster)
    {
        foreach (var member in cluster)
        {
            Directory.Delete(member.DataDir, recursive: true);
            Directory.Move(Kept(member), member.DataDir);
        }

        return Task.FromResult<IEnumerable<KvServer>>(cluster);
    }

    private static async Task<IEnumerable<KvServer>> RecoverFirstAsync(ProcessCluster cluster)
    {
        await RecoverAsync(cluster, cluster[0]);
        return [cluster[0]];
    }

    private static async Task<IEnumerable<KvServer>> RecoverReplicaAsync(ProcessCluster cluster)
    {
        await RecoverAsync(cluster, cluster[0], "--replica");
        cluster[0].UseFlags();
        return [cluster[0]];
    }

    private static Task<IEnumerable<KvServer>> ForceFirstAsync(ProcessCluster cluster)
    {
        cluster[0].UseFlags("--force-new-cluster");
        return Task.FromResult<IEnumerable<KvServer>>([cluster[0]]);
    }

    /// <summary>Returns a client of a member that has applied all acknowledged writes.</summary>
    private static async Task<KvClient> CaughtUpAsync(KvServer member)
    {
        var kv = new KvClient(member.Url);
        await kv.GetAsync("any");
        return kv;
    }

    private static Task RecoverAsync(ProcessCluster cluster, KvServer member, params string[] options) => RunAsync(
    [
        "recover", "--yes", .. options, $"--name={member.Name}", $"--data-dir={member.DataDir}",
        $"--initial-advertise-peer-urls={member.PeerUrl}", $"--initial-cluster={cluster.InitialCluster}",
    ]);

    private static async Task RunAsync(params string[] arguments) => (await Command.RunAsync(KvServer.Host, [KvServer.Assembly(), .. arguments])).Succeeded();
}
