using Kv.Actors.Backups;
using Kv.Actors.Membership;
using Xunit;
using static Kv.Actors.Tests.Backups.BackupBench;

namespace Kv.Actors.Tests.Backups;

public sealed class BackupScheduleTests
{
    private readonly BackupBench _bench = new();

    [Theory]
    [InlineData("kvactors-cdf818194e3a8c32-20261224T030000Z-1234.db")]
    [InlineData("kvactors-0000000000000001-20261224T030000Z-1.db")]
    public void A_name_holds_cluster_time_and_revision(string name)
    {
        Assert.True(BackupFile.TryParse(name, out var file));
        Assert.Equal(new DateTime(2026, 12, 24, 3, 0, 0, DateTimeKind.Utc), file.Taken);
        Assert.Equal(name, file.Name);
    }

    [Theory]
    [InlineData("backup.db")]
    [InlineData("kvactors-.db")]
    [InlineData("kvactors-1-20261324T030000Z-1.db")]
    [InlineData("kvactors-cdf818194e3a8c32-20261224T030000Z-1234.db.part")]
    [InlineData("kvactors-cdf818194e3a8c32-20261224T030000Z--4.db")]
    public void Other_files_are_not_backups(string name) => Assert.False(BackupFile.TryParse(name, out _));

    [Fact]
    public void The_leader_writes_at_once_and_another_member_only_if_there_is_still_none_later()
    {
        var (leader, follower) = (_bench.Start(Bootstrapped(1)), _bench.Start(Bootstrapped(1)));
        Assert.Null(follower.Poll(isLeader: false).Written);
        Assert.NotNull(leader.Poll().Written);
        _bench.Advance(TimeSpan.FromMinutes(10));
        Assert.Null(follower.Poll(isLeader: false).Written);

        _bench.Advance(Day);
        Assert.Null(follower.Poll(isLeader: false).Written);
        _bench.Advance(TimeSpan.FromMinutes(9));
        Assert.Null(follower.Poll(isLeader: false).Written);
        _bench.Advance(TimeSpan.FromMinutes(1));
        Assert.NotNull(follower.Poll(isLeader: false).Written);
    }

    [Fact]
    public void A_lineage_without_a_backup_gets_one_at_once()
    {
        var member = _bench.Start(Lineage.None);
        var first = member.Days(1);
        member.Lineage = Updated(1);
        Assert.Equal(Updated(1), member.Poll().Written?.Lineage);
        Assert.True(_bench.Disk.FileExists(first.Path));       // the same second and revision would give the same name

        var restored = _bench.Start(Restored(2, Updated(1)));
        Assert.Null(restored.Poll(isLeader: false).Age);
        _bench.Advance(TimeSpan.FromSeconds(10));
        Assert.NotNull(restored.Poll(isLeader: false).Written);
    }

    [Fact]
    public void An_attempt_that_failed_is_repeated_after_a_while()
    {
        var member = _bench.Start(Bootstrapped(1));
        _bench.Disk.CapacityBytes = 4096;
        Assert.NotNull(member.Poll().Failure);
        _bench.Disk.CapacityBytes = long.MaxValue;
        _bench.Advance(TimeSpan.FromSeconds(1));
        Assert.Null(member.Poll().Written);
        member.ClockError = -Year;
        _bench.Advance(TimeSpan.FromMinutes(10));
        Assert.NotNull(member.Poll().Written);
    }

    [Fact]
    public void A_clock_that_is_set_back_to_days_that_have_backups_stops_no_backups()
    {
        var member = _bench.Start(Bootstrapped(1), keep: 0);
        member.Days(5);
        member.ClockError = -4 * Day;
        member.Days(3);
        Assert.Equal([2, 3, 4, 5, 6, 7, 8, 9], _bench.Revisions(member.Lineage));
    }

    [Theory]
    [InlineData(365)]
    [InlineData(-365)]
    public void The_age_of_the_newest_backup_does_not_jump_with_the_clock(int days)
    {
        var member = _bench.Start(Bootstrapped(1));
        member.Days(2);
        (member.HasAlarm, member.ClockError) = (true, days * Day);
        _bench.Advance(3 * Day);
        Assert.Equal(3 * Day, member.Poll().Age);
    }

    [Fact]
    public void A_backup_that_is_dated_in_the_future_does_not_count_as_recent_after_a_restart()
    {
        var member = _bench.Start(Bootstrapped(1));
        member.ClockError = Year;
        member.Days(1);
        (member.HasAlarm, member.ClockError) = (true, TimeSpan.Zero);
        member.Restart();
        Assert.Null(member.Poll().Age);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public void Members_with_different_dates_write_one_backup_each_for_an_interval(int putsPerPoll)
    {
        Member[] members = [_bench.Start(Bootstrapped(1), keep: 1), _bench.Start(Bootstrapped(1), keep: 1)];
        members[1].ClockError = Year;
        var written = 0;
        for (var poll = 0; poll < 20; poll++)
        {
            Array.ForEach(members, member => member.Put(putsPerPoll));
            written += members.Count(member => member.Poll(isLeader: member == members[0]).Written is not null);
            _bench.Advance(TimeSpan.FromMinutes(11));
        }

        Assert.Equal(2, written);
    }

    [Fact]
    public void Backups_that_vanish_are_written_again_but_not_in_a_loop()
    {
        var member = _bench.Start(Bootstrapped(1));
        for (var i = 0; i < 3; i++)
        {
            _bench.Disk.Delete(member.Poll().Written!.Path);
        }

        Assert.Equal((null, null), (member.Poll().Written, member.Poll().Age));
        _bench.Advance(Day);
        Assert.NotNull(member.Poll().Written);
    }
}
