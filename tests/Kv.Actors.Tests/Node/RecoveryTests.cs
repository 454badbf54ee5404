using Kv.Actors.Apply;
using Kv.Actors.Bootstrap;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Node;
using Kv.Actors.Settings;
using Kv.Persistence.Io;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Node;

/// <summary>Tests restores and recoveries of clusters whose flags are outdated.</summary>
public sealed class RecoveryTests
{
    private const string Token = "kv.cluster.initial-token = first";
    private static readonly string[] _names = ["a", "b", "c"];

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_restore_of_a_grown_cluster_creates_one_cluster_with_the_flags_of_each_member(bool byCommand)
    {
        await using var cluster = new TestCluster();
        await cluster.StartAsync("a", ["a"], more: Token);
        await cluster.GrowAsync("b");
        await cluster.GrowAsync("c");
        var (id, seen) = (cluster["a"].Status.Cluster, await cluster.PutAsync("a", "k", "saved"));
        var backup = await cluster.BackUpAsync("a");
        await cluster.StopAllAsync();
        (string Name, string[] Members, string State, string More)[] flags =
            [("a", ["a"], "new", Token), ("b", ["a", "b"], "existing", ""), ("c", _names, "existing", "")];
        if (byCommand)
        {
            var printed = flags.Select(each => cluster.Restore(each.Name, each.Members, backup, each.State, each.More)).ToList();
            Assert.Equal(3, printed[0].Members.Count);
            Assert.All(printed, each => Assert.Equal([$"{id}", .. printed[0].Members], [each.Cluster, .. each.Members]));
        }
        else
        {
            Array.ForEach(_names, cluster.LoseData);
        }

        await Task.WhenAll(
            flags.Select(each =>
                cluster.StartAsync(each.Name, each.Members, each.State, more: $"{each.More}\n{(byCommand ? "" : ClusterPast.RestoreFrom(backup))}")));
        await cluster.PutAsync("a", "more", "1");
        Assert.Equal(("saved", "1"), (await cluster.GetAsync("b", "k"), await cluster.GetAsync("c", "more")));
        var keys = cluster["a"].PublishedState.Current.Kv;
        Assert.True(keys.IsCompacted(seen + 1_000_000_000));
        Assert.Equal(KvError.Compacted, keys.Range(new RangeQuery(KeyRange.All) { Revision = seen + 14 }).Error);
        Assert.Single(cluster.Nodes.Values.Select(static node => node.Status.Lineage).Distinct());
    }

    [Fact]
    public async Task A_member_that_is_not_in_the_backup_does_not_restore_it_unless_all_members_are_told_to()
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: ["a"]);
        await cluster.PutAsync("a", "k", "saved");
        var backup = await cluster.BackUpAsync("a");
        await cluster.StopAllAsync();
        var refused = Assert.Throws<InvalidDataException>(() => cluster.Restore("b", _names, backup));
        Assert.Contains($"has the members a={cluster.Url("a")}, and {cluster.Url("b")} is not among them", refused.Message, StringComparison.Ordinal);
        Assert.Contains("--restore-members", refused.Message, StringComparison.Ordinal);

        var members = $"kv.cluster.restore-members = [\"a={cluster.Url("a")}\", \"b={cluster.Url("b")}\"]";
        cluster.Restore("a", ["a"], backup, more: members);
        cluster.Restore("b", _names, backup, more: members);
        await Task.WhenAll(cluster.StartAsync("a", ["a"]), cluster.StartAsync("b", _names));
        Assert.Equal("saved", await cluster.GetAsync("b", "k"));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_removed_member_continues_alone_and_its_cluster_grows_again(bool byCommand)
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: ["a", "b"]);
        await cluster.PutAsync("b", "k", "last copy");
        var removed = cluster["b"].Status.Self;
        await cluster.ChangeAsync("a", ConfChangeMapper.Encode(new MemberChange.Remove(removed)));
        Assert.False((await cluster.EndOfAsync("b")).IsRepairedByRestart);
        await cluster.StopAsync("a");
        cluster.LoseData("a");
        if (byCommand)
        {
            cluster.Recovery("b").ForceNewCluster();
        }

        await cluster.StartAsync("b", more: byCommand ? "" : "kv.cluster.force-new-cluster = on");
        var self = Assert.Single(cluster["b"].PublishedState.Current.Members.All);
        Assert.Equal(("b", cluster.Url("b")), (self.Name, Assert.Single(self.PeerUrls)));
        Assert.NotEqual(removed, self.Id);
        await cluster.StopAsync("b");
        await cluster.StartAsync("b");
        await cluster.GrowAsync("a");
        Assert.Equal("last copy", await cluster.GetAsync("a", "k"));
    }

    [Fact]
    public async Task A_member_that_was_replaced_while_it_was_down_ends_so_that_a_restart_repairs_it()
    {
        await using var cluster = await TestCluster.BootstrapAsync(hocon: "kv.cluster.manage = on", names: _names);
        var id = cluster["c"].Status.Self;
        await cluster.StopAsync("c");
        await cluster.ChangeAsync("a", ConfChangeMapper.Encode(new MemberChange.Remove(id)));
        await cluster.AddAsync("c");
        await cluster.StartAsync("c", _names, publish: false);
        Assert.True(await cluster.EndOfAsync("c") is { IsRemoved: true, IsRepairedByRestart: true });
        Assert.NotEqual(id, (await cluster.StartAsync("c", _names)).Status.Self);
    }

    [Fact]
    public async Task A_flag_does_not_override_a_newer_backup_and_an_empty_cluster_waits_for_the_backup_directory()
    {
        await using var cluster = new TestCluster(hocon: "kv.peer.ping-interval = 100ms");
        var (directory, unmounted) = (cluster.PathOf("backups"), cluster.PathOf("unmounted"));
        var backups = $"kv.backup {{ directory = {HoconText.Quote(Directory.CreateDirectory(directory).FullName)}, interval = 1s }}";
        await cluster.StartAsync("a", ["a"], more: backups);
        var old = await cluster.BackUpAsync("a");
        await cluster.PutAsync("a", "k", "newer");
        await Eventually.HoldsAsync(() => Directory.GetFiles(directory, "*Z-2-*.db").Length > 0);
        await cluster.StopAllAsync();
        cluster.LoseData("a");
        Assert.Contains(
            $"but there is a newer backup: {Path.GetFullPath(directory)}/kvactors-",
            await cluster.RefusalAsync("a", ["a"], $"{backups}\n{ClusterPast.RestoreFrom(old)}"), StringComparison.Ordinal);

        Directory.Move(directory, unmounted);
        var asked = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        cluster.Network.Attached = () => asked.TrySetResult();
        var refused = cluster.RefusalAsync("a", ["a"], backups);
        await asked.Task.WaitAsync(TestCluster.Patience);
        Directory.Move(unmounted, directory);
        Assert.Contains("this cluster has run before", await refused, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_crash_at_any_point_of_a_restore_keeps_the_old_data_whole()
    {
        await using var origin = await TestCluster.BootstrapAsync(names: ["a"]);
        var backup = await File.ReadAllBytesAsync(await origin.BackUpAsync("a"), TestContext.Current.CancellationToken);
        string[] files =
            ["/data/member/snap/1.db", "/data/member/wal/0000000000000001.kvwal", "/data/member/wal/0000000000000002.kvwal", "/data/member/kvactors-run"];
        var hocon = origin.HoconOf("a", ["a"], more: $"kv.data-dir = \"/data\"\n{ClusterPast.RestoreFrom("/data/backup.db")}");
        for (var at = 1; ; at++)
        {
            var disk = new SimDisk(at);
            DataDirectory.Open(disk, "/data").Dispose();
            SmallFile.Write(disk, "/data/backup.db", backup);
            Array.ForEach(files, path => SmallFile.Write(disk, path, [7]));
            var recovery = new MemberRecovery(hocon, disk, TimeProvider.System);
            recovery.ReadBackup();
            disk.CrashAfter = disk.Operations + at;
            if (Record.Exception(recovery.Restore) is null)
            {
                Assert.True(at > 20);
                return;
            }

            disk.Crash();
            recovery = new MemberRecovery(hocon, disk, TimeProvider.System);
            if (!files.All(disk.FileExists))
            {
                using (var directory = DataDirectory.Open(disk, "/data"))
                {
                    Assert.True(
                        Record.Exception(() => SetAsideData.RefuseInterrupted(disk, directory)) is InvalidDataException
                            || IdentityFile.Read(disk, "/data") is not null);
                }

                Assert.True(recovery.PutBack(1));
            }

            Assert.All(files, path => Assert.Equal([7], SmallFile.Read(disk, path)));
        }
    }

    /// <summary>The test follows the advice of the refused start, and runs <c>--put-back</c> without a number.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task After_a_crash_at_any_point_of_a_restore_or_a_put_back_the_original_data_comes_back(bool crashesInPutBack)
    {
        await using var origin = await TestCluster.BootstrapAsync(names: ["a"]);
        var backup = await File.ReadAllBytesAsync(await origin.BackUpAsync("a"), TestContext.Current.CancellationToken);
        var identity = IdentityFile.Read(PhysicalDisk.Instance, origin["a"].Settings.DataDir)!;
        string[] files = ["/data/member/snap/1.db", "/data/member/wal/0000000000000001.kvwal", "/data/member/wal/0000000000000002.kvwal"];
        var hocon = origin.HoconOf("a", ["a"], more: $"kv.data-dir = \"/data\"\n{ClusterPast.RestoreFrom("/data/backup.db")}");
        for (var at = 1; ; at++)
        {
            var disk = new SimDisk(at);
            DataDirectory.Open(disk, "/data").Dispose();
            SmallFile.Write(disk, "/data/backup.db", backup);
            IdentityFile.Write(disk, "/data", identity);
            Array.ForEach(files, path => SmallFile.Write(disk, path, [7]));
            var recovery = new MemberRecovery(hocon, disk, TimeProvider.System);
            recovery.ReadBackup();
            if (crashesInPutBack)
            {
                recovery.Restore();
            }

            disk.CrashAfter = disk.Operations + at;
            if (Record.Exception(crashesInPutBack ? () => recovery.PutBack(1) : recovery.Restore) is null)
            {
                Assert.True(at > 20);
                return;
            }

            disk.Crash();
            recovery = new MemberRecovery(hocon, disk, TimeProvider.System);
            if (!recovery.TryEndInterrupted() && recovery.ListSetAside() is [.., var newest] && (recovery.IsPuttingBack || !files.All(disk.FileExists)))
            {
                Assert.True(recovery.PutBack(newest.Number), $"crash at operation {at}");
            }

            using var directory = DataDirectory.Open(disk, "/data");
            SetAsideData.RefuseInterrupted(disk, directory);
            Assert.All(files, path => Assert.Equal([7], SmallFile.Read(disk, path)));
            Assert.Equal(identity.Lineage, IdentityFile.Read(disk, "/data")!.Lineage);
        }
    }

    [Fact]
    public async Task A_restore_is_undone_by_putting_the_data_back()
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: ["a"]);
        var backup = await cluster.BackUpAsync("a");
        await cluster.PutAsync("a", "k", "not in the backup");
        await cluster.StopAllAsync();
        cluster.Restore("a", ["a"], backup);
        await cluster.StartAsync("a");
        Assert.Null(await cluster.GetAsync("a", "k"));
        var (undone, seen) = (cluster["a"].Status.Lineage, await cluster.PutAsync("a", "mistake", "1"));
        await cluster.StopAllAsync();

        Assert.False(cluster.Recovery("a").PutBack(1));
        Assert.Contains("run kvactors recover", await cluster.RefusalAsync("a"), StringComparison.Ordinal);
        cluster.Recovery("a").ForceNewCluster();
        await cluster.StartAsync("a");
        Assert.Equal("not in the backup", await cluster.GetAsync("a", "k"));
        Assert.True(cluster["a"].Status.Lineage.Replaces(undone));                 // so that its backups come before those of the mistake
        Assert.True(cluster["a"].PublishedState.Current.Kv.IsCompacted(seen));
    }
}
