using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Settings;
using Kv.Persistence.Io;
using Xunit;

namespace Kv.Actors.Tests.Node;

/// <summary>Gives a <see cref="TestCluster"/> a past: growth, backups and recoveries.</summary>
internal static class ClusterPast
{
    /// <summary>Adds a voter and starts it with the flags that <c>etcdctl member add</c> prints.</summary>
    public static async Task GrowAsync(this TestCluster cluster, string name)
    {
        string[] members = [.. cluster.Nodes.Keys, name];
        await cluster.AddAsync(name);
        await cluster.StartAsync(name, members, state: "existing");
    }

    /// <summary>Adds a voter without starting it.</summary>
    public static async Task AddAsync(this TestCluster cluster, string name)
    {
        var id = MemberIds.Added([cluster.Url(name)], cluster.Nodes.Values.Max(static node => (long)node.Status.AppliedIndex));
        await cluster.ChangeAsync(
            await cluster.LeaderAsync(),
            Kv.Actors.Apply.ConfChangeMapper.Encode(new MemberChange.Add(new ClusterMember(id, "", [cluster.Url(name)], [], IsLearner: false))));
    }

    /// <summary>Saves a file as <c>etcdctl snapshot save</c> does, and returns its path.</summary>
    public static async Task<string> BackUpAsync(this TestCluster cluster, string on, string file = "backup.db")
    {
        Assert.Equal(KvError.None, (await cluster[on].Reads.LinearizableAsync(CancellationToken.None)).Error);
        using var bytes = new MemoryStream();
        await using (var snapshot = await cluster[on].OpenSnapshotAsync(CancellationToken.None))
        {
            await snapshot.CopyToAsync(bytes);
        }

        bytes.Write(System.Security.Cryptography.SHA256.HashData(bytes.ToArray()));
        await File.WriteAllBytesAsync(cluster.PathOf(file), bytes.ToArray());
        return cluster.PathOf(file);
    }

    /// <summary>Does what <c>kvactors recover --restore-from</c> does on a stopped member with these flags.</summary>
    public static BackupSummary Restore(
        this TestCluster cluster, string name, IReadOnlyList<string> members, string backup, string state = "new", string more = "")
    {
        var recovery = cluster.Recovery(name, members, state, $"{RestoreFrom(backup)}\n{more}");
        var summary = recovery.ReadBackup();
        recovery.Restore();
        return summary;
    }

    public static MemberRecovery Recovery(
        this TestCluster cluster, string name, IReadOnlyList<string>? members = null, string state = "new", string more = "") =>
        new(cluster.HoconOf(name, members, state, more), PhysicalDisk.Instance, TimeProvider.System);

    public static string RestoreFrom(string backup) => $"kv.cluster.restore-from = {HoconText.Quote(backup)}";

    public static async Task StopAllAsync(this TestCluster cluster)
    {
        foreach (var name in cluster.Nodes.Keys.ToList())
        {
            await cluster.StopAsync(name);
        }
    }

    /// <summary>Waits until a member ends by itself, stops it, and returns the reason.</summary>
    public static async Task<NodeExitReason> EndOfAsync(this TestCluster cluster, string name)
    {
        var end = await cluster[name].Ended.WaitAsync(TestCluster.Patience);
        await cluster.StopAsync(name);
        return end;
    }

    /// <summary>Returns why a member's start is refused.</summary>
    public static async Task<string> RefusalAsync(this TestCluster cluster, string name, IReadOnlyList<string>? members = null, string more = "") =>
        (await Assert.ThrowsAsync<InvalidDataException>(() => cluster.StartAsync(name, members, more: more))).Message;
}
