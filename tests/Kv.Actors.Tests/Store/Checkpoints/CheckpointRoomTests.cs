using System.Globalization;
using System.Text.RegularExpressions;
using Kv.Actors.Apply;
using Kv.Actors.Snapshots;
using Kv.Actors.Tests.Apply;
using Kv.Persistence.Io;
using Xunit;

namespace Kv.Actors.Tests.Snapshots;

/// <summary>Tests that checkpoints on a full disk give space back, or name bytes that are enough.</summary>
public sealed partial class CheckpointRoomTests
{
    private const int KeysInSegment = 600;

    [GeneratedRegex(@"Free (\d+) bytes or more")]
    private static partial Regex Figure { get; }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(1, 100_000)]
    [InlineData(DataVersion.HasSegments, 0)]
    [InlineData(DataVersion.HasSegments, 100_000)]
    public void The_bytes_that_a_checkpoint_names_are_enough_for_the_new_records_and_the_rewrites(int version, long freeBytes)
    {
        var member = Loaded(segments: 2, version);
        member.Put(1);
        member.Save();
        Delete(member, static key => key % 4 != 0);
        member.Put(400, from: 10_000);
        Fill(member, freeBytes);
        var (written, used) = (member.WrittenSegmentBytes, member.Disk.UsedBytes);
        Free(member, Fail(member).Reason);
        Assert.Equal(written, member.WrittenSegmentBytes);     // the attempt has not taken the log's last bytes
        member.Save();
        member.Put(1);                                         // in format 1, a checkpoint of the same entry only replaces the newest
        Reclaim(member);
        Assert.InRange(member.Disk.UsedBytes, 0, used - 100_000);
        AssertOnlyLiveRecords(member);
    }

    [Fact]
    public void Rewrites_without_room_name_bytes_that_are_enough_for_all_of_them()
    {
        var member = Loaded(segments: 3);
        Delete(member, static key => key < KeysInSegment ? key % 3 != 0 : key % 5 == 0);
        member.Disk.Overwrite("/data/filler", new byte[16 << 20]);
        Fill(member, freeBytes: 120_000);
        Reclaim(member);
        Assert.Equal(0, member.Segments.RewrittenBytes);
        Free(member, member.Segments.Room.WhyNoRewrite);
        Reclaim(member);
        Assert.Null(member.Segments.Room.WhyNoRewrite);
        AssertOnlyLiveRecords(member);
    }

    [Fact]
    public void A_completely_full_disk_gets_the_space_that_only_the_older_checkpoint_holds_and_survives_a_power_failure_at_every_operation()
    {
        var isDone = false;
        for (var operations = 0; !isDone; operations++)
        {
            var member = HeldByOlder(seed: operations);
            member.Disk.CrashAfter = member.Disk.Operations + operations;
            isDone = Fail(member).HasReplacedOlder;
            if (isDone)
            {
                Assert.InRange(operations, 8, 100);
                member.Disk.CrashAfter = long.MaxValue;
                member.AssertNoGarbage();
                Reclaim(member);
            }

            Assert.True(isDone || member.Disk.HasCrashed);
            member.Disk.Crash(keepNothing: operations % 2 == 0);
            member.Start();
            member.AssertWhole();
        }
    }

    [Fact]
    public void The_older_checkpoint_stays_if_the_newest_is_damaged()
    {
        var member = HeldByOlder(seed: 1);
        var (path, files) = (member.Damage(^1), member.Disk.Files());
        var shortage = Fail(member);
        Assert.False(shortage.HasReplacedOlder);
        Assert.Contains(path, shortage.Reason, StringComparison.Ordinal);
        Assert.Equal(files, member.Disk.Files());
        member.Start();
        member.AssertWhole();
    }

    [Fact]
    public void The_emptiest_segment_is_rewritten_first_and_makes_room_for_the_others()
    {
        var member = Loaded(segments: 3);
        Delete(member, static key => key < 2 * KeysInSegment ? key % 5 < 3 : key % 50 != 0);
        Fill(member, freeBytes: 150_000);
        Reclaim(member);
        AssertOnlyLiveRecords(member);
    }

    [Fact]
    public void Segments_that_are_less_than_half_dead_are_rewritten_only_while_the_disk_is_nearly_full()
    {
        var member = Loaded(segments: 2);
        Delete(member, static key => key % 3 == 0);
        member.Save();
        member.Idle();
        Assert.Equal(0, member.Segments.RewrittenBytes);

        member.Disk.Overwrite("/data/filler", new byte[8 << 20]);
        Fill(member, freeBytes: 550_000);
        Reclaim(member);
        AssertOnlyLiveRecords(member);
    }

    /// <summary>Regression: half of the freed bytes were reserved for the log, so the figure was too small.</summary>
    [Fact]
    public void The_bytes_that_a_migration_names_are_enough()
    {
        var member = new SegmentMember { Version = 1 };
        member.Put(300);
        member.Save();
        member.Version = DataVersion.HasSegments;
        Fill(member, freeBytes: 0);
        Free(member, Assert.Throws<IOException>(() => member.Save()).Message);
        member.Idle();
        member.AssertNoGarbage();
    }

    [Fact]
    public void The_bytes_that_a_follower_names_for_a_snapshot_are_enough()
    {
        var (leader, follower) = (Loaded(segments: 1), new SegmentMember());
        Fill(follower, leader.ManifestBytes + 1000);
        Free(follower, Assert.Throws<IOException>(() => follower.Receive(leader)).Message);
        follower.Receive(leader);
        follower.Save();
        follower.AssertWhole();
    }

    private static SegmentMember Loaded(int segments, int version = DataVersion.HasSegments)
    {
        var member = new SegmentMember { Version = version };
        member.Limits = member.Limits with { SegmentBytes = KeysInSegment * 450 };
        member.Start();
        member.Put(segments * KeysInSegment);
        member.Save();
        member.Save();
        return member;
    }

    /// <summary>Returns a member with a full disk, new records, and dead segments that only its older checkpoint lists.</summary>
    private static SegmentMember HeldByOlder(int seed)
    {
        var member = new SegmentMember(seed);
        member.Limits = member.Limits with { SegmentBytes = 50_000 };
        member.Start();
        member.Put(300);
        member.Save();
        Delete(member, static _ => true);
        member.Put(5);
        member.Save();
        member.Put(20);
        Fill(member, freeBytes: 0);
        return member;
    }

    private static CheckpointRoom.Shortage Fail(SegmentMember member)
    {
        var full = Assert.Throws<DiskFullException>(() => member.Save());
        return member.Segments.Room.Failed(member.Captured!, full);
    }

    private static void Delete(SegmentMember member, Func<int, bool> isDeleted)
    {
        foreach (var key in Enumerable.Range(0, (int)member.Root.Kv.Stats.Keys).Where(isDeleted).ToList())
        {
            member.Apply(TestRequests.Delete($"k{key}"));
        }

        member.Compact();
    }

    private static void Fill(SegmentMember member, long freeBytes) => member.Disk.CapacityBytes = member.Disk.UsedBytes + freeBytes;

    private static void Free(SegmentMember member, string? message)
    {
        var figure = Figure.Match(message ?? "");
        Assert.True(figure.Success, message);
        member.Disk.CapacityBytes += long.Parse(figure.Groups[1].Value, CultureInfo.InvariantCulture);
    }

    /// <summary>Writes a checkpoint, and those that the member then asks for within a minute.</summary>
    private static void Reclaim(SegmentMember member)
    {
        var left = 20;
        do
        {
            Assert.True(left-- > 0, "the store keeps asking for checkpoints");
            member.Save();
        }
        while (member.Checkpoints.WantedAfter(member.Root) < TimeSpan.FromMinutes(1));
    }

    private static void AssertOnlyLiveRecords(SegmentMember member)
    {
        Assert.InRange(member.SegmentBytesOnDisk, 0, member.Root.Kv.Stats.RecordBytes);
        member.Disk.Crash(keepNothing: true);
        member.Start();
        member.AssertWhole();
    }
}
