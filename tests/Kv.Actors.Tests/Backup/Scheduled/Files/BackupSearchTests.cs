using Kv.Actors.Backups;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Settings;
using Xunit;
using static Kv.Actors.Tests.Backups.BackupBench;

namespace Kv.Actors.Tests.Backups;

public sealed class BackupSearchTests
{
    private static readonly BackupSettings _settings = new() { Directory = BackupBench.Directory };

    private readonly BackupBench _bench = new();

    [Fact]
    public void Revision_and_keys_are_read_from_the_file_whatever_was_deleted_and_compacted()
    {
        var (member, random) = (_bench.Start(Bootstrapped(1)), new Random(1));
        for (var round = 0; round < 60; round++)
        {
            Action[] changes = [() => member.Put(random.Next(200)), () => member.Delete($"k{random.Next(10)}"), member.Compact];
            changes[random.Next(3)]();
            var (backup, state) = (member.Days(1, isIdle: true), member.Machine.Root.Kv);
            var files = new BackupDisk(_bench.Disk, BackupKeys.None);
            Assert.Equal((state.CurrentRevision, state.Stats.Keys), (backup.Revision, BackupReader.Verify(files, backup.Path).Keys));
        }
    }

    [Fact]
    public void A_file_with_any_name_is_used_as_given()
    {
        _bench.Disk.Overwrite("/backup/saved.db", _bench.Disk.ReadAll(_bench.Start(Bootstrapped(1)).Days(3).Path));
        var (backup, damaged) = BackupSearch.Find(_bench.Disk, "/backup/saved.db", new BackupOwner(default, []));
        Assert.Equal((4, Bootstrapped(1), "a", 0), (backup.Revision, backup.Lineage, backup.Members.All.Single().Name, damaged.Count));
    }

    [Fact]
    public void A_restore_outranks_higher_revisions_and_later_dates_of_the_lineage_that_it_replaced()
    {
        var old = _bench.Start(Bootstrapped(1));
        old.ClockError = Year;
        old.Days(5);
        var newest = _bench.Start(Restored(2, old.Lineage), owner: Owner with { Cluster = new ClusterId(9) }).Days(1);
        Assert.Equal(newest.Path, _bench.Find().Path);
        Assert.Equal(newest.Path, _bench.Find(Owner with { Cluster = new ClusterId(1234) }).Path);       // the flags of a member that was added later
    }

    [Fact]
    public void Damaged_files_are_skipped_and_named()
    {
        var member = _bench.Start(Bootstrapped(1), keep: 0);
        StoredBackup[] backups = [member.Days(1), member.Days(1), member.Days(1), member.Days(1)];
        _bench.Disk.Overwrite(backups[3].Path, [1]);
        _bench.Rot(backups[2]);
        var (found, damaged) = BackupSearch.Find(_bench.Disk, BackupBench.Directory, Owner);
        Assert.Equal(backups[1].Path, found.Path);
        Assert.Equal([backups[3].FileName, backups[2].FileName], damaged);
        Array.ForEach(backups[..2], _bench.Rot);
        Assert.Contains("all 4 in /backup are damaged", Assert.Throws<InvalidDataException>(() => _bench.Find()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_member_without_backups_takes_those_of_the_only_cluster_in_the_directory()
    {
        var stranger = new BackupOwner(new ClusterId(99), ["http://new:2380"]);
        Assert.Equal(_bench.Start(Bootstrapped(1)).Days(1).Path, _bench.Find(stranger).Path);
        _bench.Start(Bootstrapped(2), owner: new BackupOwner(new ClusterId(8), ["http://b:2380"])).Days(1);
        Assert.Contains("backups of 2 clusters", Assert.Throws<InvalidDataException>(() => _bench.Find(stranger)).Message, StringComparison.Ordinal);
    }

    /// <summary>A restore with release 0.1.0 leaves such files, and so does a wrong clock.</summary>
    [Fact]
    public void Backups_without_a_lineage_whose_revision_went_back_are_ambiguous()
    {
        _bench.Start(Lineage.None).Days(5);
        _bench.Start(Lineage.None).Days(1);
        Assert.Contains("revision went back", Assert.Throws<InvalidDataException>(() => _bench.Find()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Newer_backups_are_later_revisions_replacing_lineages_and_unrelated_histories_with_data()
    {
        IEnumerable<string> Newer(StoredBackup than) =>
            BackupSearch.NewerThan(_bench.Disk, BackupBench.Directory, than, Owner).Select(static backup => backup.Path);
        var member = _bench.Start(Bootstrapped(1), keep: 0);
        StoredBackup[] old = [member.Days(1), member.Days(1), member.Days(1)];
        member.Days(1, isIdle: true);
        Assert.Empty(Newer(old[2]));
        _bench.Disk.Delete(_bench.Find().Path);
        _bench.Rot(old[2]);
        Assert.Equal([old[1].Path], Newer(old[0]));

        var restored = _bench.Start(Restored(2, member.Lineage)).Days(1, isIdle: true);
        Assert.Equal([restored.Path, old[1].Path], Newer(old[0]));
        var empty = _bench.Start(Bootstrapped(3));
        empty.Days(1, isIdle: true);
        _bench.Start(Bootstrapped(4), owner: new BackupOwner(new ClusterId(8), ["http://b:2380"])).Days(1);
        Assert.Empty(Newer(restored));
        Assert.Equal([empty.Days(1).Path], Newer(restored));
        Assert.Empty(BackupSearch.NewerThan(_bench.Disk, "/missing", old[0], Owner));
    }

    /// <summary>A member starts once without its data volume, restores by itself, and then continues with its old data.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public void Automatic_restores_do_not_replace_later_backups_of_the_lineage_that_they_came_from(int restores)
    {
        var real = _bench.Start(Bootstrapped(1));
        var (restored, member) = (real.Days(2), real);
        for (var id = 2UL; id < 2UL + (ulong)restores; id++)
        {
            member = _bench.Start(new Lineage(id, LineageOrigin.RestoreAtStart, 0).Replacing(restored.Lineage, restored.Revision));
            restored = member.Days(1);
        }

        Assert.Equal(restored.Path, _bench.Find().Path);
        Assert.Empty(member.Poll().Unrelated!);

        var later = real.Days(1);

        Assert.Contains(later.FileName, Assert.Throws<InvalidDataException>(() => _bench.Find()).Message, StringComparison.Ordinal);
        Assert.Contains(later.Path, BackupSearch.NewerThan(_bench.Disk, BackupBench.Directory, restored, Owner).Select(static backup => backup.Path));
        member.Days(5);
        Assert.Equal(later.Path, Assert.Single(member.Poll().Unrelated!).Newest.Path);
        Assert.Equal([later.Revision - 1, later.Revision], _bench.Revisions(real.Lineage));

        var chosen = _bench.Start(BackupHistory.GiveUp(new Lineage(9, LineageOrigin.Restore, 0), [later, member.Poll().Newest!])).Days(1);
        Assert.Equal(chosen.Path, _bench.Find().Path);
    }

    /// <summary>An operator runs <c>recover</c> on a second member by mistake, and continues with the first.</summary>
    [Fact]
    public void A_recovery_does_not_replace_the_backups_that_another_lineage_writes_afterwards()
    {
        var old = Bootstrapped(1);
        var first = _bench.Start(new Lineage(2, LineageOrigin.Forced, 0).Replacing(old));
        var seen = first.Days(1);
        var second = _bench.Start(BackupHistory.GiveUp(new Lineage(3, LineageOrigin.Forced, 0).Replacing(old), [seen])).Days(1);
        Assert.Equal(second.Path, _bench.Find().Path);

        var later = first.Days(1);

        Assert.Contains(later.FileName, Assert.Throws<InvalidDataException>(() => _bench.Find()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_lost_cluster_is_not_bootstrapped_again_by_mistake()
    {
        Assert.Null(BackupGuard.Find(_bench.Disk, _settings, Owner));
        var backup = _bench.Start(Bootstrapped(1) with { Token = "first" }).Days(1);
        Assert.Null(BackupGuard.Find(_bench.Disk, _settings, new BackupOwner(new ClusterId(8), ["http://b:2380"])));
        Assert.Null(BackupGuard.Find(_bench.Disk, _settings, Owner with { Cluster = new ClusterId(8), Token = "second" }));
        Assert.Null(BackupGuard.Find(_bench.Disk, BackupSettings.None, Owner));
        Assert.Equal(backup.Name, BackupGuard.Find(_bench.Disk, _settings, Owner with { Cluster = new ClusterId(8) }));
        Assert.Equal(backup.Name, BackupGuard.Find(_bench.Disk, _settings, Owner with { Cluster = new ClusterId(8), Token = "first" }));
        _bench.Disk.Overwrite(backup.Path, [1]);
        Assert.Equal(backup.Name, BackupGuard.Find(_bench.Disk, _settings, Owner));
    }

    [Fact]
    public void The_listing_marks_the_file_of_a_restore_or_says_why_there_is_none()
    {
        var old = _bench.Start(Bootstrapped(1));
        old.Days(2);
        var newest = _bench.Start(Restored(2, old.Lineage)).Days(1);
        var listing = BackupListing.Read(_bench.Disk, BackupBench.Directory);
        Assert.Equal("cluster 0000000000000007, lineage 0000000000000002 (restored, replaces 0000000000000001)", listing.Lineages[0].Title);
        Assert.Equal(
            [(2, true), (3, false), (2, false)],
            listing.Lineages.SelectMany(static group => group.Backups).Select(static item => (item.Revision, item.IsChosen)));

        _bench.Start(Bootstrapped(3)).Days(1, isIdle: true);
        listing = BackupListing.Read(_bench.Disk, BackupBench.Directory);
        Assert.DoesNotContain(listing.Lineages.SelectMany(static group => group.Backups), static item => item.IsChosen);
        Assert.Contains(newest.FileName, Assert.Single(listing.Refusals), StringComparison.Ordinal);
    }
}
