using Kv.Actors.Apply;
using Kv.Actors.Backups;
using Kv.Actors.Bootstrap;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Settings;
using Kv.Persistence.Io;
using Kv.Testing;
using Microsoft.Extensions.Time.Testing;
using Xunit;

namespace Kv.Actors.Tests.Backups;

public sealed class BackupWriterTests
{
    private const string Directory = "/backup";

    private readonly SimDisk _disk = new(1);
    private readonly FakeTimeProvider _clock = new(new DateTimeOffset(2026, 12, 24, 12, 0, 0, TimeSpan.Zero));
    private readonly StateMachine _machine = new(new NodeId(1), 0);
    private readonly BackupWriter _writer;

    public BackupWriterTests()
    {
        _writer = Writer();
        _disk.CreateDirectory(Directory);
    }

    [Fact]
    public void One_backup_is_written_for_each_interval_and_old_ones_go()
    {
        for (var day = 0; day < 5; day++)
        {
            Assert.NotNull(Run().Written);
            var again = Run();
            Assert.Equal((null, _clock.GetUtcNow().UtcDateTime), (again.Written, again.Newest));
            _clock.Advance(TimeSpan.FromDays(1));
        }

        Assert.Equal(
            ["kvactors-0000000000000007-20261227T120000Z-1.db", "kvactors-0000000000000007-20261228T120000Z-1.db"], _disk.List(Directory));
    }

    [Fact]
    public void What_cannot_be_written_or_is_not_what_was_written_leaves_the_older_ones()
    {
        var first = Run().Written;
        _clock.Advance(TimeSpan.FromDays(1));
        _disk.CapacityBytes = _disk.UsedBytes + 4096;
        var full = Run();
        Assert.Contains("no room for a snapshot", full.Failure, StringComparison.Ordinal);
        Assert.Equal([first!], _disk.List(Directory));
        _disk.CapacityBytes = long.MaxValue;
        _clock.Advance(TimeSpan.FromHours(1));
        Assert.NotNull(Run().Written);
    }

    [Fact]
    public void A_file_that_another_member_began_in_the_same_second_is_left_to_it()
    {
        const string Part = $"{Directory}/kvactors-0000000000000007-20261224T120000Z-1.db.part";
        var result = _writer.Run(
            () =>
            {
                _disk.Open(Part, DiskOpen.Create).Dispose();
                return _machine.Root;
            },
            isLeader: true);
        Assert.NotNull(result.Failure);
        Assert.True(_disk.FileExists(Part));
    }

    [Fact]
    public void A_directory_that_is_gone_is_named_and_not_created()
    {
        var gone = new BackupWriter(_disk, new BackupSettings { Directory = "/unmounted" }, new ClusterId(7), _clock).Run(() => _machine.Root, isLeader: true);
        Assert.Equal("/unmounted does not exist: mount or create it", gone.Failure);
        Assert.False(_disk.DirectoryExists("/unmounted"));
    }

    /// <summary>They have the same cluster id, which follows from their URLs.</summary>
    [Fact]
    public void Single_members_with_equal_urls_share_a_directory()
    {
        BackupWriter[] members = [Writer(log: "aaaaaaaa"), Writer(log: "bbbbbbbb")];
        for (var day = 0; day < 3; day++)
        {
            Assert.All(members, member => Assert.NotNull(member.Run(() => _machine.Root, isLeader: true).Written));
            _clock.Advance(TimeSpan.FromDays(1));
        }

        Assert.Equal(
            [
                "kvactors-0000000000000007-20261225T120000Z-1-aaaaaaaa.db", "kvactors-0000000000000007-20261225T120000Z-1-bbbbbbbb.db",
                "kvactors-0000000000000007-20261226T120000Z-1-aaaaaaaa.db", "kvactors-0000000000000007-20261226T120000Z-1-bbbbbbbb.db",
            ], _disk.List(Directory));
        var founder = new MemberIdentity(new NodeId(1), new ClusterId(7), [], []);
        var refused = Assert.Throws<InvalidDataException>(() => RestoredBackup.Read(_disk, Directory, founder));
        Assert.Contains("name the file to restore", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_backup_counts_if_only_an_old_one_cannot_be_deleted()
    {
        var results = new List<BackupResult>();
        for (var at = 1; at < 60; at++)
        {
            var disk = new SimDisk(at);
            disk.CreateDirectory(Directory);
            SmallFile.Write(disk, $"{Directory}/kvactors-0000000000000007-20261101T120000Z-1.db", [1]);
            SmallFile.Write(disk, $"{Directory}/kvactors-0000000000000007-20261102T120000Z-1.db", [1]);
            disk.FailAt = disk.Operations + at;
            results.Add(Writer(disk).Run(() => _machine.Root, isLeader: true));
        }

        var kept = results.FindAll(static result => result.NotDeleted is not null);
        Assert.NotEmpty(kept);
        Assert.All(kept, static result => Assert.Equal((true, null), (result.Written is not null, result.Failure)));
    }

    /// <summary>Each change to the disk fails once, and the machine crashes at each of them once.</summary>
    [Fact]
    public void Whatever_fails_no_backup_is_half_there()
    {
        var total = Operations(static _ => { });
        Assert.InRange(total, 5, 100);
        for (var at = 1; at <= total; at++)
        {
            Operations(disk => disk.FailAt = disk.Operations + at);
            Operations(disk => disk.CrashAfter = disk.Operations + at);
        }
    }

    [Fact]
    public void A_lost_cluster_is_not_founded_again_by_mistake()
    {
        var settings = new BackupSettings { Directory = Directory };
        BackupGuard.Check(_disk, settings, new BackupOwner(new ClusterId(7), []));
        Run();
        BackupGuard.Check(_disk, settings, new BackupOwner(new ClusterId(8), []));
        BackupGuard.Check(_disk, BackupSettings.None, new BackupOwner(new ClusterId(7), []));
        var refused = Assert.Throws<InvalidDataException>(() => BackupGuard.Check(_disk, settings, new BackupOwner(new ClusterId(7), [])));
        Assert.Contains("has a backup of 2026-12-24 12:00 UTC, revision 1", refused.Message, StringComparison.Ordinal);
        Assert.Contains("--restore-from=/backup", refused.Message, StringComparison.Ordinal);
    }

    private BackupWriter Writer(IDisk? disk = null, string log = "") =>
        new(disk ?? _disk, new BackupSettings { Directory = Directory, Keep = 2 }, new ClusterId(7), _clock, log);

    private BackupResult Run() => _writer.Run(() => _machine.Root, isLeader: true);

    private long Operations(Action<SimDisk> prepare)
    {
        var disk = new SimDisk(3);
        disk.CreateDirectory(Directory);
        var begin = disk.Operations;
        prepare(disk);
        var result = Writer(disk).Run(() => _machine.Root, isLeader: true);
        var operations = disk.Operations - begin;
        if (disk.HasCrashed)
        {
            disk.Crash();
        }

        foreach (var name in disk.List(Directory).Where(static name => BackupFile.TryParse(name, out _)))
        {
            Assert.True(Kv.Persistence.Checkpoint.CheckpointFile.IsWhole(disk, $"{Directory}/{name}"));
        }

        Assert.True(result.Written is not null || result.Failure is not null);
        return operations;
    }
}
