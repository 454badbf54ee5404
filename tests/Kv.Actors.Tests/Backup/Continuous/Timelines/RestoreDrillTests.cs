using Kv.Actors.Backups;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Settings;
using Kv.Actors.Tests.Node;
using Kv.Persistence.Io;
using Kv.Persistence.Threading;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;
using static Kv.Actors.Tests.ContinuousBackups.BackedUpCluster;

namespace Kv.Actors.Tests.ContinuousBackups;

/// <summary>Tests restores from a location to which a drill has uploaded beside production.</summary>
public class RestoreDrillTests
{
    [Theory]
    [InlineData("a", "", "lease")]
    [InlineData("a", "", "user")]
    [InlineData("a", "kv.cluster.restore-to = 2", "lease")]
    [InlineData("a", "kv.cluster.restore-bump-revision = off", "lease")]
    [InlineData("spare", "", "lease")]
    public async Task Any_entry_after_a_drill_makes_restores_and_listings_refuse_to_choose(string machine, string flags, string change)
    {
        await using var production = await StartProductionAsync();
        var before = Describe(production["a"].PublishedState.Current);
        var beforeDrill = await PassMillisecondAsync();
        var drill = await DrillAsync(production, machine, Restore + flags);
        var user = new InternalRaftRequest { AuthUserAdd = new AuthUserAddRequest { Name = "u", Options = new() { NoPassword = true } } };
        var latest = await production.ApplyAsync("a", change == "lease" ? Grant(7, 600) : user);
        var own = production.TimelineOf("a");
        await production.LoseAllAsync();

        var refusal = await production.RefusalAsync(RestorePoint.Latest);
        Assert.Contains($"{own} went on after {drill} was restored from it", refusal, StringComparison.Ordinal);
        Assert.Equal(refusal, await production.RefusalAsync(new RestorePoint(null, await PassMillisecondAsync())));
        Assert.Equal([refusal], (await ListAsync(production)).Refusals);
        Assert.Equal(before, await production.RebuildAsync(new RestorePoint(null, beforeDrill)));
        Assert.Equal(Describe(latest), await production.RebuildAsync(RestorePoint.Latest, from: own));
    }

    [Fact]
    public async Task Production_that_is_idle_after_a_drill_shows_by_its_checks_that_it_went_on()
    {
        await using var production = await StartAsync("kv.backup.continuous.verify-interval = 2s", "a");
        await production.PutAsync("a", "k", "1");
        await production.UploadedAsync();
        var drill = await DrillAsync(production, "a", Restore);
        var afterDrill = await PassMillisecondAsync();
        await Eventually.HoldsAsync(() => production["a"].ContinuousBackup.Status!.Verified?.CompleteAt > afterDrill);
        var own = production.TimelineOf("a");
        await production.LoseAllAsync();

        Assert.Contains($"{own} went on after {drill} was restored from it", await production.RefusalAsync(RestorePoint.Latest), StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_folder_that_a_refusal_lists_is_restored_at_start_up_and_its_successor_needs_no_help()
    {
        await using var production = await StartProductionAsync();
        var drill = await DrillAsync(production, "a", Restore);
        await production.ApplyAsync("a", Grant(7, 600));
        var afterDrill = await PassMillisecondAsync();
        var own = production.TimelineOf("a");
        await production.LoseAllAsync();
        Assert.Contains(own, await production.RefusalAsync("a", ["a"], Restore), StringComparison.Ordinal);
        var atPoint = await production.RefusalAsync("a", ["a"], $"{Restore}kv.cluster.restore-to = 2");
        Assert.EndsWith($"--restore-from={own}", atPoint, StringComparison.Ordinal);

        await production.StartAsync("a", ["a"], more: ClusterPast.RestoreFrom(own));
        Assert.Equal("2", await production.GetAsync("a", "k"));
        await production.UploadedAsync();
        var past = production["a"].PastStates!;
        var undo = await Assert.ThrowsAsync<InvalidDataException>(() => past.FindRevisionAsync(afterDrill, CancellationToken.None));
        Assert.Contains("to another prefix", undo.Message, StringComparison.Ordinal);
        var latest = await production.ApplyAsync("a", Put("k", "3"));
        await production.UploadedAsync();
        Assert.Equal(Describe(latest), await production.RebuildAsync(RestorePoint.Latest));

        production.Objects(Path.GetFileName(drill)).ForEach(name => production.Bucket.TryRemove(name, out _));
        Assert.Equal(3, await past.FindRevisionAsync(afterDrill, CancellationToken.None));
    }

    [Fact]
    public async Task A_refusal_lists_the_successor_of_production_and_not_the_timeline_that_it_has_replaced()
    {
        await using var production = await StartProductionAsync();
        await DrillAsync(production, "spare", Restore);
        await production.ApplyAsync("a", Grant(7, 600));
        var replaced = production.TimelineOf("a");
        await production.LoseAllAsync();
        await production.StartAsync("a", ["a"], more: Restore);
        await production.UploadedAsync();

        var refusals = (await ListAsync(production)).Refusals;

        Assert.NotEmpty(refusals);
        Assert.All(refusals, refusal => Assert.Contains(production.TimelineOf("a"), refusal, StringComparison.Ordinal));
        Assert.All(refusals, refusal => Assert.DoesNotContain(replaced, refusal, StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_drill_of_a_drill_does_not_replace_what_production_did_between_them()
    {
        await using var production = await StartProductionAsync();
        var first = await DrillAsync(production, "a", Restore);
        await production.ApplyAsync("a", Grant(7, 600));
        var own = production.TimelineOf("a");
        await production.LoseAllAsync();
        var second = await DrillAsync(production, "a", ClusterPast.RestoreFrom(first));
        Assert.Contains($"{own} went on after {second} was", await production.RefusalAsync(RestorePoint.Latest), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("a")]
    [InlineData("spare")]
    public async Task A_drill_does_not_stand_in_for_production_whose_bases_cannot_be_read(string machine)
    {
        await using var production = await StartProductionAsync();
        var bases = production.Objects("/bases/");
        await DrillAsync(production, machine, Restore);
        await production.ApplyAsync("a", Grant(7, 600));
        await production.LoseAllAsync();
        bases.ForEach(name => production.Bucket[name] = []);

        await using var spare = SpareMachines(production, machine);
        var refusal = await Assert.ThrowsAsync<InvalidDataException>(() => spare.RecoverAsync(machine, Restore));
        Assert.Contains(bases[^1], refusal.Message, StringComparison.Ordinal);
    }

    /// <summary>With etcd's flag, the new lineage records nothing about the end of the old one.</summary>
    [Fact]
    public async Task A_copy_that_was_forced_to_be_a_cluster_does_not_replace_the_original()
    {
        await using var production = await StartProductionAsync();
        await production.StopAsync("a");
        await using var copy = SpareMachines(production, "a");
        foreach (var file in Directory.GetFiles(production.PathOf("a"), "*", SearchOption.AllDirectories))
        {
            var target = Path.Combine(copy.PathOf("a"), Path.GetRelativePath(production.PathOf("a"), file));
            Directory.CreateDirectory(Path.GetDirectoryName(target)!);
            File.Copy(file, target);
        }

        await copy.StartAsync("a", ["a"], more: "kv.cluster.force-new-cluster = true");
        await copy.UploadedAsync();
        await production.StartAsync("a", ["a"]);
        await production.PutAsync("a", "k", "3");
        await production.UploadedAsync();
        Assert.Contains("went on after", await production.RefusalAsync(RestorePoint.Latest), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_upload_that_arrives_after_a_restore_has_looked_does_not_count_if_its_entries_are_older()
    {
        await using var cluster = await StartProductionAsync();
        var seen = cluster.Objects("/");
        await cluster.ApplyAsync("a", Grant(7, 600));
        await cluster.LoseAllAsync();
        var late = cluster.Objects("/").Except(seen).ToDictionary(static name => name, name => cluster.Bucket[name]);
        late.Keys.ToList().ForEach(name => cluster.Bucket.TryRemove(name, out _));

        await cluster.RecoverAsync("a", Restore);
        await cluster.StartAsync("a", ["a"]);
        late.ToList().ForEach(stored => cluster.Bucket[stored.Key] = stored.Value);
        var latest = await cluster.ApplyAsync("a", Put("k", "3"));
        await cluster.UploadedAsync();
        Assert.Equal(Describe(latest), await cluster.RebuildAsync(RestorePoint.Latest));
    }

    [Fact]
    public async Task A_scheduled_backup_with_only_a_lease_more_than_a_drill_has_seen_is_not_replaced()
    {
        await using var production = await StartProductionAsync();
        var directory = Directory.CreateDirectory(production.PathOf("backups")).FullName;
        async Task SaveAsync(TestCluster cluster, DateTime taken)
        {
            var name = new BackupFile(cluster["a"].Status.Cluster, taken, cluster["a"].PublishedState.Current.Kv.CurrentRevision).Name;
            File.Move(await cluster.BackUpAsync("a"), Path.Combine(directory, name));
        }

        StoredBackup Find() => BackupSearch.Find(PhysicalDisk.Instance, directory, new BackupOwner(default, [production.Url("a")])).Backup;
        await SaveAsync(production, DateTime.UtcNow);
        await using var spare = SpareMachines(production, "a");
        spare.Restore("a", ["a"], directory);
        await spare.StartAsync("a", ["a"]);
        await spare.ApplyAsync("a", Delete("k"));
        await SaveAsync(spare, DateTime.UtcNow);
        await SaveAsync(production, DateTime.UtcNow.AddHours(1));
        Assert.Equal(spare["a"].Status.Lineage.Id, Find().Lineage.Id);

        await production.ApplyAsync("a", Grant(7, 600));
        await SaveAsync(production, DateTime.UtcNow.AddHours(2));
        Assert.Contains("went on after it was replaced", Assert.Throws<InvalidDataException>(Find).Message, StringComparison.Ordinal);
    }

    private static async Task<TestCluster> StartProductionAsync()
    {
        var production = await StartAsync("", "a");
        await production.PutAsync("a", "k", "1");
        await production.PutAsync("a", "k", "2");
        await production.UploadedAsync();
        return production;
    }

    /// <summary>Returns machines on another network. Only a member named <c>a</c> has the URL of production's member.</summary>
    private static TestCluster SpareMachines(TestCluster production, string machine)
    {
        var spare = new TestCluster(hocon: Hocon) { Bucket = production.Bucket };
        spare.Url("a");
        spare.Url(machine);
        return spare;
    }

    /// <summary>Restores a member that uploads to production's location, deletes the key there, and stops it.</summary>
    /// <returns>Its timeline.</returns>
    private static async Task<string> DrillAsync(TestCluster production, string machine, string flags)
    {
        await using var spare = SpareMachines(production, machine);
        await spare.RecoverAsync(machine, flags);
        await spare.StartAsync(machine, [machine]);
        await spare.ApplyAsync(machine, Delete("k"));
        await spare.UploadedAsync();
        return spare.TimelineOf(machine);
    }

    private static Task<ContinuousListing> ListAsync(TestCluster cluster) => ContinuousListing.ReadAsync(
        cluster.StoreOf("reader"), named: null, RestorePoint.Latest, BackupKeys.None, static timeline => timeline.ListAsync(CancellationToken.None),
        BackgroundExecutor.Threads, CancellationToken.None);
}
