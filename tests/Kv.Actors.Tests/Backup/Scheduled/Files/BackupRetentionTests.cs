using Kv.Actors.Backups;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Xunit;
using static Kv.Actors.Tests.Backups.BackupBench;

namespace Kv.Actors.Tests.Backups;

public sealed class BackupRetentionTests
{
    private readonly BackupBench _bench = new();

    [Theory]
    [InlineData(3, 0, 3)]
    [InlineData(0, 2, 3)]
    [InlineData(2, 5, 2)]
    [InlineData(0, 0, 8)]
    public void Backups_expire_by_count_and_by_age(int keep, int keepDays, int left)
    {
        var member = _bench.Start(Bootstrapped(1), keep, keepDays);
        member.Days(8);
        Assert.Equal(Enumerable.Range(10 - left, left).Select(static revision => (long)revision), _bench.Revisions(member.Lineage));
    }

    [Theory]
    [InlineData(365, false)]
    [InlineData(365, true)]
    [InlineData(-365, false)]
    [InlineData(-365, true)]
    public void Backups_that_follow_a_time_with_a_wrong_clock_are_kept_and_restored(int days, bool isIdle)
    {
        var member = _bench.Start(Bootstrapped(1));
        member.ClockError = days * Day;
        member.Days(3, isIdle);
        member.ClockError = TimeSpan.Zero;
        for (var day = 0; day < 3; day++)
        {
            var written = member.Days(1, isIdle);
            Assert.Equal((null, written.Path, TimeSpan.Zero), (member.Poll().Written, member.Poll().Newest?.Path, member.Poll().Age));
            Assert.Equal(written.Position, _bench.Find().Position);
            Assert.Equal(2, _bench.Names.Count);
        }
    }

    [Theory]
    [InlineData(365)]
    [InlineData(-365)]
    public void A_jump_of_the_clock_neither_speeds_up_nor_stops_deletion_by_age(int days)
    {
        var member = _bench.Start(Bootstrapped(1), keep: 0, keepDays: 4);
        member.Days(6);
        foreach (var error in (TimeSpan[])[days * Day, TimeSpan.Zero])
        {
            member.ClockError = error;
            member.Days(1);
            Assert.InRange(_bench.Names.Count, 4, 6);
            member.Days(6);
            Assert.Equal(5, _bench.Names.Count);
        }
    }

    [Fact]
    public void A_restore_can_be_undone_with_any_backup_until_the_first_new_one_expires_and_then_with_the_last()
    {
        var old = _bench.Start(Bootstrapped(1), keep: 3);
        old.Days(5);
        var restored = _bench.Start(Restored(2, old.Lineage), keep: 3);
        restored.Days(3);
        Assert.Equal([4, 5, 6], _bench.Revisions(old.Lineage));
        restored.Days(1);
        Assert.Equal([6], _bench.Revisions(old.Lineage));
        restored.Days(10);
        Assert.Equal([6], _bench.Revisions(old.Lineage));
        Assert.Empty(restored.Poll().Unrelated!);
    }

    [Fact]
    public void The_last_good_backup_of_a_replaced_lineage_stays_if_its_newest_is_corrupt()
    {
        var old = _bench.Start(Bootstrapped(1), keep: 3);
        var newest = old.Days(3);
        var restored = _bench.Start(Restored(2, old.Lineage));
        restored.Days(2);
        _bench.Rot(newest);
        restored.Days(3);
        Assert.Equal([3, 4], _bench.Revisions(old.Lineage));
    }

    [Fact]
    public void A_single_member_ages_out_the_backups_from_before_its_restore()
    {
        var old = _bench.Start(Bootstrapped(1), log: "aaaaaaaa");
        old.Days(2);
        _bench.Start(Restored(2, old.Lineage), log: "bbbbbbbb").Days(3);
        Assert.Equal([3], _bench.Revisions(old.Lineage));
    }

    [Fact]
    public void A_copy_that_was_restored_at_other_urls_leaves_the_backups_of_the_original()
    {
        var original = _bench.Start(Bootstrapped(1));
        var newest = original.Days(2);
        var copy = _bench.Start(Restored(2, original.Lineage), owner: new BackupOwner(new ClusterId(8), ["http://test:2380"]));
        copy.Days(5);
        Assert.Equal([2, 3], _bench.Revisions(original.Lineage));
        Assert.Equal(newest.Path, _bench.Find().Path);
        Assert.Empty(original.Poll().Unrelated!);
    }

    [Theory]
    [InlineData(1, "", "")]
    [InlineData(0, "", "")]
    [InlineData(1, "aaaaaaaa", "bbbbbbbb")]
    [InlineData(0, "aaaaaaaa", "bbbbbbbb")]
    public void An_empty_cluster_keeps_and_reports_the_real_backups_that_are_mounted_later(ulong realId, string realLog, string emptyLog)
    {
        var real = _bench.Start(realId == 0 ? Lineage.None : Bootstrapped(realId), log: realLog);
        var newest = real.Days(2);
        var volume = _bench.Disk.Copy(BackupBench.Directory);
        _bench.Disk.Remove(BackupBench.Directory);
        _bench.Disk.CreateDirectory(BackupBench.Directory);
        var empty = _bench.Start(Bootstrapped(2), log: emptyLog);
        empty.Put(20);
        empty.Days(1);
        Assert.Empty(empty.Poll().Unrelated!);

        _bench.Disk.PutBack(volume, BackupBench.Directory, asFiles: false);
        Assert.NotNull(empty.Poll().Written);
        empty.Days(5);
        Assert.Equal([2, 3], _bench.Revisions(real.Lineage));
        Assert.Equal(newest.Path, Assert.Single(empty.Poll().Unrelated!).Newest.Path);
        Assert.Contains(newest.FileName, Assert.Throws<InvalidDataException>(() => _bench.Find()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_stale_member_neither_deletes_nor_outranks_the_lineage_that_replaced_its_own()
    {
        var stale = _bench.Start(Bootstrapped(1));
        stale.Put(20);
        var restored = _bench.Start(Restored(2, stale.Lineage));
        var newest = restored.Days(2);
        stale.Days(4);
        Assert.Equal([2, 3], _bench.Revisions(restored.Lineage));
        Assert.Equal(newest.Path, _bench.Find().Path);
        Assert.Single(stale.Poll().Unrelated!);
    }

    [Fact]
    public void The_lineage_of_an_update_continues_the_backups_without_one()
    {
        var member = _bench.Start(Lineage.None, keep: 3);
        member.Days(3);
        member.Lineage = Updated(1);
        var first = member.Days(1);
        Assert.Equal([3, 4], _bench.Revisions(Lineage.None));
        Assert.Equal(first.Path, _bench.Find().Path);
        Assert.Empty(member.Poll().Unrelated!);
        member.Days(2);
        Assert.Empty(_bench.Revisions(Lineage.None));
    }

    [Fact]
    public void The_last_backup_from_before_a_loss_of_keys_stays_until_the_keys_are_back()
    {
        var member = _bench.Start(Bootstrapped(1));
        member.Put(30);
        var full = member.Days(2);
        member.Delete();
        member.Compact();
        member.Days(3, isIdle: true);
        member.Restart();
        member.Days(3);                                        // a client writes one key again
        Assert.Equal([full.Revision, 36, 37], _bench.Revisions(member.Lineage));
        member.Put(3);
        member.Days(1);
        Assert.Equal([37, 41], _bench.Revisions(member.Lineage));
    }

    /// <summary>Restores, empty starts, stale members, restarts, wrong clocks, corruption, alarms and lost keys, in random order.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(1000)]
    public void No_history_ever_loses_its_latest_good_backup(int firstSeed)
    {
        for (var seed = firstSeed; seed < firstSeed + 15; seed++)
        {
            var (random, bench) = (new Random(seed), new BackupBench(seed));
            var (keep, keepDays) = (random.Next(4), random.Next(3));
            List<Member> members = [bench.Start(Bootstrapped(1), keep, keepDays)];
            var good = new List<StoredBackup>();
            for (var step = 0; step < 80; step++)
            {
                var member = random.Next(5) == 0 ? members[random.Next(members.Count)] : members[^1];
                var next = (ulong)members.Count + 1;
                Action[] events =
                [
                    () => members.Add(bench.Start(random.Next(3) == 0 ? Bootstrapped(next) : Restored(next, member.Lineage), keep, keepDays)),
                    () => member.ClockError = random.Next(-1, 2) * (random.Next(2) == 0 ? Year : 2 * Day),
                    () => member.HasAlarm = random.Next(3) == 0,
                    () => member.Delete(),
                    member.Restart,
                    () =>
                    {
                        if (good.Count > 0 && good[^(1 + random.Next(Math.Min(3, good.Count)))] is var victim && good.Remove(victim))
                        {
                            bench.Rot(victim);
                        }
                    },
                ];
                (events.ElementAtOrDefault(random.Next(14)) ?? (() => member.Put(random.Next(15))))();
                bench.Advance(TimeSpan.FromHours(random.Next(40)));

                var result = member.Poll();
                good.AddRange(result.Written is { } written ? [written] : []);
                var deleted = good.FindAll(backup => !bench.Disk.FileExists(backup.Path));
                good.RemoveAll(deleted.Contains);
                var at = $"seed {seed}, step {step}";
                Assert.True(deleted.Count == 0 || (result.Written is not null && !member.HasAlarm), $"{at}: deleted without a new backup");
                Assert.True(result.Written is null || good.Contains(result.Written), $"{at}: the new backup was deleted");
                Assert.True(result.Written is null || member.Poll().Written is null, $"{at}: a write loop");
                foreach (var gone in deleted)
                {
                    Assert.True(gone.Lineage == member.Lineage || member.Lineage.Replaces(gone.Lineage), $"{at}: {gone.Path} was of an unrelated history");
                    Assert.True(
                        good.Exists(left => left.Lineage == gone.Lineage && left.Position.CompareTo(gone.Position) >= 0), $"{at}: {gone.Path} was the latest");
                }
            }
        }
    }
}
