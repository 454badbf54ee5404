using Kv.Actors.Backups;
using Kv.Actors.Membership;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Io;
using Kv.Testing;
using Xunit;
using static Kv.Actors.Tests.Backups.BackupBench;

namespace Kv.Actors.Tests.Backups;

public sealed class BackupWriterTests
{
    private const string Part = $"{BackupBench.Directory}/kvactors-0000000000000007-20261224T110000Z-1.db.part";

    private readonly BackupBench _bench = new();
    private readonly Member _member;

    public BackupWriterTests() => _member = _bench.Start(Bootstrapped(1));

    [Fact]
    public void One_backup_is_written_for_each_interval_and_old_ones_are_deleted()
    {
        for (var day = 0; day < 5; day++)
        {
            Assert.NotNull(_member.Poll().Written);
            var again = _member.Poll();
            Assert.Equal((null, TimeSpan.Zero, _member.GetUtcNow().UtcDateTime), (again.Written, again.Age, again.Newest?.Name.Taken));
            _bench.Advance(Day);
        }

        Assert.Equal(["kvactors-0000000000000007-20261227T120000Z-1.db", "kvactors-0000000000000007-20261228T120000Z-1.db"], _bench.Names);
    }

    [Fact]
    public void A_backup_that_cannot_be_written_leaves_the_older_ones()
    {
        var first = _member.Days(1);
        _bench.Advance(Day);
        _bench.Disk.CapacityBytes = _bench.Disk.UsedBytes + 4096;
        Assert.Contains("no room for a snapshot", _member.Poll().Failure, StringComparison.Ordinal);
        Assert.Equal([first.FileName], _bench.Names);
        _bench.Disk.CapacityBytes = long.MaxValue;
        _bench.Advance(TimeSpan.FromHours(1));
        Assert.NotNull(_member.Poll().Written);
    }

    [Fact]
    public void A_file_that_another_member_began_in_the_same_second_is_left_to_it()
    {
        const string Same = $"{BackupBench.Directory}/kvactors-0000000000000007-20261224T120000Z-1.db.part";
        var reads = 0;
        _member.OnRead = () =>
        {
            if (++reads == 3)                                  // after the search for partial files
            {
                _bench.Disk.Open(Same, DiskOpen.Create).Dispose();
            }
        };
        Assert.NotNull(_member.Poll().Failure);
        Assert.True(_bench.Disk.FileExists(Same));
    }

    [Fact]
    public void A_backup_that_another_member_finishes_during_a_poll_is_not_written_again()
    {
        var other = _bench.Start(_member.Lineage);
        _member.OnRead = () => other.Poll();
        Assert.Null(_member.Poll().Written);
        Assert.Equal([_member.Poll().Newest!.FileName], _bench.Names);
    }

    /// <summary>The simulated disk's dates are all ancient, as the creation time of a slow backup is on Windows.</summary>
    [Fact]
    public void A_backup_that_another_member_writes_for_hours_is_not_deleted()
    {
        using var held = _bench.Disk.Lock($"{Part}.lock");
        using var file = _bench.Disk.Open(Part, DiskOpen.Create);
        for (var hour = 0; hour < 3; hour++)
        {
            file.Write([1], hour);
            Assert.Null(_member.Poll().Written);
            _bench.Advance(TimeSpan.FromHours(1));
        }

        Assert.NotNull(_member.Poll().Written);                // the other member may hang, or verify its file
        Assert.True(_bench.Disk.FileExists(Part));
    }

    [Fact]
    public void A_partial_file_without_a_lock_is_deleted_once_it_stops_growing()
    {
        using (var file = _bench.Disk.Open(Part, DiskOpen.Create))
        {
            Assert.Null(_member.Poll().Written);
            file.Write([1], 0);
            Assert.Null(_member.Poll().Written);
        }

        Assert.Equal([_member.Poll().Written!.FileName], _bench.Names);
    }

    [Fact]
    public void A_missing_directory_is_named_and_not_created_and_gets_a_backup_when_it_is_back()
    {
        _bench.Disk.Remove(BackupBench.Directory);
        Assert.Equal("/backup does not exist: mount or create it", _member.Poll().Failure);
        Assert.False(_bench.Disk.DirectoryExists(BackupBench.Directory));
        _bench.Disk.CreateDirectory(BackupBench.Directory);
        Assert.NotNull(_member.Poll().Written);
    }

    /// <summary>They have the same cluster id, which follows from their URLs.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Single_members_with_equal_urls_share_a_directory(bool haveLineages)
    {
        Member[] members =
        [
            _bench.Start(haveLineages ? Bootstrapped(1) : Lineage.None, log: "aaaaaaaa"),
            _bench.Start(haveLineages ? Bootstrapped(2) : Lineage.None, log: "bbbbbbbb"),
        ];
        for (var day = 0; day < 3; day++)
        {
            _bench.Advance(day == 0 ? TimeSpan.Zero : Day);
            Assert.All(members, static member => Assert.NotNull(member.Poll().Written));
        }

        Assert.Equal(
            [
                "kvactors-0000000000000007-20261225T120000Z-1-aaaaaaaa.db", "kvactors-0000000000000007-20261225T120000Z-1-bbbbbbbb.db",
                "kvactors-0000000000000007-20261226T120000Z-1-aaaaaaaa.db", "kvactors-0000000000000007-20261226T120000Z-1-bbbbbbbb.db",
            ], _bench.Names);
        Assert.All(members, static member => Assert.Empty(member.Poll().Unrelated!));
        Assert.Contains("name the file to restore", Assert.Throws<InvalidDataException>(() => _bench.Find()).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_corrupt_alarm_stops_backups_and_deletions()
    {
        _member.Days(2);
        var before = _bench.Names;
        _member.HasAlarm = true;
        _bench.Advance(Day);
        Assert.Contains("CORRUPT", _member.Poll().Failure, StringComparison.Ordinal);
        Assert.Equal(before, _bench.Names);
        _member.HasAlarm = false;
        Assert.NotNull(_member.Poll().Written);
    }

    [Fact]
    public void A_backup_is_discarded_if_the_alarm_is_raised_while_it_is_written()
    {
        _member.OnRead = () => _member.HasAlarm |= _bench.Names.Count > 0;
        Assert.Contains("CORRUPT", _member.Poll().Failure, StringComparison.Ordinal);
        Assert.Empty(_bench.Names);
    }

    [Fact]
    public void A_corrupt_newest_backup_is_reported_and_replaced()
    {
        var rotted = _member.Days(2);
        _bench.Rot(rotted);
        _member.Restart();
        var replacement = _member.Poll().Written;
        Assert.Equal(rotted.Revision, replacement?.Revision);
        Assert.Equal([rotted.Path], _member.Poll().Damaged!.Select(static entry => entry.Path));
        Assert.Equal([2, 3, 3], _bench.Revisions(_member.Lineage));
    }

    [Fact]
    public void The_newest_backup_is_read_again_within_a_day_and_replaced_if_it_is_corrupt()
    {
        var weekly = _bench.Start(_member.Lineage, interval: 7 * Day);
        var rotted = weekly.Days(1);
        weekly.Poll();
        _bench.Rot(rotted);
        _bench.Advance(TimeSpan.FromHours(19));
        Assert.Null(weekly.Poll().Written);

        _bench.Advance(TimeSpan.FromHours(2));
        Assert.Equal(rotted.Revision, weekly.Poll().Written?.Revision);
    }

    [Fact]
    public void A_follower_that_is_behind_the_newest_backup_writes_none()
    {
        var follower = _bench.Start(_member.Lineage, keep: 1);
        var newest = _member.Days(2);
        Assert.Equal((TimeSpan.Zero, null), (follower.Poll(isLeader: false).Age, follower.Poll(isLeader: false).Failure));
        _bench.Advance(Day);
        follower.Poll(isLeader: false);
        _bench.Advance(TimeSpan.FromHours(1));
        Assert.Equal($"this member is at revision 1, behind the backup {newest.FileName}", follower.Poll(isLeader: false).Failure);
        Assert.Equal([2, 3], _bench.Revisions(_member.Lineage));
    }

    [Fact]
    public void A_cluster_that_was_rolled_back_gets_backups_and_keeps_the_later_ones()
    {
        _member.Put(10);
        _member.Days(2);
        var rolledBack = _bench.Start(_member.Lineage);
        rolledBack.Days(4);
        Assert.Equal([4, 5, 12, 13], _bench.Revisions(_member.Lineage));
        Assert.Equal(13, Assert.Single(rolledBack.Poll().Unrelated!).Newest.Revision);
    }

    [Fact]
    public void A_backup_counts_if_only_an_old_one_cannot_be_deleted()
    {
        var results = new List<BackupResult>();
        for (var at = 1; at < 40; at++)
        {
            var bench = new BackupBench(at);
            var member = bench.Start(Bootstrapped(1));
            member.Days(2);
            bench.Advance(Day);
            bench.Disk.FailAt = bench.Disk.Operations + at;
            results.Add(member.Poll());
        }

        var kept = results.FindAll(static result => result.NotDeleted is not null);
        Assert.NotEmpty(kept);
        Assert.All(kept, static result => Assert.Equal((true, null), (result.Written is not null, result.Failure)));
    }

    /// <summary>Each change to the disk fails once, and the machine crashes at each of them once.</summary>
    [Fact]
    public void Any_failure_leaves_a_complete_backup_and_no_partial_one()
    {
        var total = Operations(static _ => { });
        Assert.InRange(total, 5, 100);
        for (var at = 1; at <= total; at++)
        {
            Operations(disk => disk.FailAt = disk.Operations + at);
            Operations(disk => disk.CrashAfter = disk.Operations + at);
        }
    }

    private static long Operations(Action<SimDisk> prepare)
    {
        var bench = new BackupBench(3);
        var (disk, member) = (bench.Disk, bench.Start(Bootstrapped(1), keep: 1));
        member.Days(1);
        bench.Advance(Day);
        var begin = disk.Operations;
        prepare(disk);
        var result = member.Poll();
        var operations = disk.Operations - begin;
        if (disk.HasCrashed)
        {
            disk.Crash();
        }

        var backups = bench.Names.Where(static name => BackupFile.TryParse(name, out _)).ToList();
        Assert.NotEmpty(backups);
        Assert.All(backups, name => Assert.True(CheckpointFile.IsWhole(disk, $"{BackupBench.Directory}/{name}")));
        Assert.True(result.Written is not null || result.Failure is not null);
        return operations;
    }
}
