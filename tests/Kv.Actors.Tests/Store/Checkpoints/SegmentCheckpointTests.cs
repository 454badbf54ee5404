using Kv.Actors.Apply;
using Kv.Actors.Tests.Apply;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Io;
using Xunit;

namespace Kv.Actors.Tests.Snapshots;

/// <summary>Tests what incremental checkpoints write, free and repair, with values in memory and in files.</summary>
public sealed class SegmentCheckpointTests
{
    private const long Plenty = 1 << 30;

    [Theory]
    [InlineData(0)]
    [InlineData(Plenty)]
    public void A_checkpoint_writes_only_the_new_records_also_after_a_restart(long memoryBytes)
    {
        var member = Loaded(memoryBytes, keys: 300);
        for (var round = 0; round < 4; round++)
        {
            var before = member.WrittenSegmentBytes;
            member.Put(5, from: round, step: 50);
            member.Compact();
            member.Save();
            member.Save();
            Assert.InRange(member.WrittenSegmentBytes - before, 5 * 400, 5 * 430);
            Assert.Null(member.Checkpoints.WantedAfter(member.Root));
            member.Start();
        }

        member.AssertWhole();
        Assert.All(member.Root.Kv.Records(), record => Assert.Equal(memoryBytes == 0, record.InFile is not null));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(Plenty)]
    public void An_idle_store_frees_the_space_of_compacted_records_and_copies_each_live_record_once(long memoryBytes)
    {
        var member = Loaded(memoryBytes, keys: 200);
        Enumerable.Range(0, 200).Where(static key => key % 4 != 0).ToList().ForEach(key => member.Apply(TestRequests.Delete($"k{key}")));
        var before = member.WrittenSegmentBytes;
        member.Compact();
        member.Idle();
        Assert.InRange(member.SegmentBytesOnDisk, 50 * 400, 55 * 430);
        Assert.InRange(member.WrittenSegmentBytes - before, 1, member.SegmentBytesOnDisk + 100);      // the last tombstone is written twice
        member.AssertNoGarbage();
        member.Start();
        member.AssertWhole();
        Assert.Null(member.Checkpoints.WantedAfter(member.Root));
    }

    [Fact]
    public void A_checkpoint_during_a_compaction_does_not_copy_records_that_are_about_to_die()
    {
        var member = Loaded(Plenty, keys: 9);
        member.Put(9);
        member.Save();
        member.Apply(TestRequests.Compact(member.Machine.Store.CurrentRevision));
        member.Apply(static machine => machine.Store.CompactStep(records: 12));
        Assert.Equal(3 + 9, member.Root.Kv.Stats.Records);     // two thirds of the first segment are dead

        member.Save();
        Assert.Equal(0, member.Segments.RewrittenBytes);

        member.Apply(static machine => machine.Store.CompactStep());
        member.Idle();
        Assert.InRange(member.SegmentBytesOnDisk, 9 * 400, 9 * 430);
        member.AssertWhole();
    }

    [Fact]
    public void A_deleted_key_stays_deleted_when_its_tombstone_is_gone_and_its_put_is_still_in_a_segment()
    {
        var member = Loaded(Plenty);
        var first = member.Segments.Newest[0].Name;
        member.Apply(TestRequests.Delete("k0"));
        member.Save();
        member.Put(1, from: 99);
        member.Compact();
        member.Save();
        member.Save();
        member.Start();
        Assert.Equal(first, member.Segments.Newest[0].Name);
        Assert.DoesNotContain(member.Root.Kv.Records(), static record => record.IsTombstone);
        Assert.Null(TestRequests.Value(member.Root, "k0"));
    }

    [Fact]
    public void A_migration_is_requested_at_once_and_on_a_disk_that_is_too_small_says_so_before_it_writes()
    {
        var member = new SegmentMember { Version = 1 };
        member.Put(100);
        member.Save();
        Assert.Null(member.Checkpoints.WantedAfter(member.Root));
        (member.Version, member.Disk.CapacityBytes) = (DataVersion.HasSegments, member.Disk.UsedBytes + 30_000);
        member.Start();
        Assert.Equal(TimeSpan.Zero, member.Checkpoints.WantedAfter(member.Root));
        using (var recovered = member.Checkpoints.Open(CheckpointFile.Open(member.Disk, member.Saved[0].Path)))
        {
            Assert.StartsWith("no space left for the migration to data format 2", recovered.Warning, StringComparison.Ordinal);
        }

        var before = member.Disk.Operations;
        Assert.StartsWith("no space left for the migration", Assert.Throws<IOException>(() => member.Save()).Message, StringComparison.Ordinal);
        Assert.Equal(before, member.Disk.Operations);

        member.Disk.CapacityBytes = long.MaxValue;
        member.Idle();
        member.AssertNoGarbage();                              // the file of format 1 is gone, too
    }

    /// <summary>Regression: the store asked for a checkpoint every five seconds, although none had room for the rewrite.</summary>
    [Fact]
    public void A_rewrite_without_room_is_put_off_without_a_loop_of_checkpoints()
    {
        var member = new SegmentMember();
        member.Limits = member.Limits with { SegmentBytes = 1 << 20 };
        member.Start();
        member.Put(1200);
        member.Save();
        member.Put(700);
        member.Save();
        member.Save();
        member.Compact();
        member.Disk.CapacityBytes = member.Disk.UsedBytes + 200_000;
        member.Save();
        Assert.Equal(0, member.Segments.RewrittenBytes);
        Assert.True(member.Checkpoints.WantedAfter(member.Root) >= TimeSpan.FromMinutes(1));
        member.Disk.CapacityBytes = long.MaxValue;
        member.Idle();
        Assert.InRange(member.SegmentBytesOnDisk, 1200 * 400, 1200 * 430);
    }

    [Fact]
    public void A_start_warns_if_the_newest_manifest_was_deleted()
    {
        var member = Loaded(Plenty);
        Assert.Empty(member.Checkpoints.SetDamagedAside(leastSequenceNr: 0));
        member.Put(5);
        member.Save();
        var (newest, older) = (member.Saved[0], member.Saved[1]);
        Assert.Empty(member.Checkpoints.SetDamagedAside(older.SequenceNr));

        member.Disk.Rename(newest.Path, $"{newest.Path}.broken");
        Assert.Empty(member.Checkpoints.SetDamagedAside(older.SequenceNr));
        member.Disk.Delete($"{newest.Path}.broken");
        Assert.Contains($"deleted: starting from {older.Path}", Assert.Single(member.Checkpoints.SetDamagedAside(older.SequenceNr)), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0, true)]
    [InlineData(Plenty, false)]
    public void A_start_falls_back_if_only_the_newest_checkpoint_lists_the_damaged_segment_and_is_refused_if_both_do(long memoryBytes, bool isInIndex)
    {
        var member = Loaded(memoryBytes);
        member.Put(5);
        member.Save();
        member.Damage(^1, isInIndex);
        member.Start();
        Assert.Single(member.Files(".broken"));
        member.AssertWhole();
        member.Save();
        member.AssertNoGarbage();

        var (path, files) = (member.Damage(0, isInIndex), member.Disk.Files());
        Assert.Equal(path, Assert.Throws<DamagedFileException>(member.Start).File);
        Assert.Equal(files, member.Disk.Files());
    }

    [Fact]
    public void Values_do_not_leave_memory_for_a_segment_that_was_damaged_meanwhile()
    {
        var member = Loaded(memoryBytes: 20_000);
        member.Damage(0);
        member.Put(30, from: 100);
        member.Save();
        member.AssertWhole();
        member.Idle();
        Assert.All(member.Root.Kv.Records(), static record => Assert.NotNull(record.InFile));
        member.Start();
        member.AssertWhole();
    }

    /// <summary>Regression: both manifests went on listing the missing file, and the next start was refused.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(Plenty)]
    public void A_checkpoint_writes_a_segment_again_whose_file_was_deleted(long memoryBytes)
    {
        var member = Loaded(memoryBytes);
        member.Disk.Delete(member.Files(".kvseg")[1]);
        member.Save();
        member.Start();
        member.AssertWhole();
    }

    [Theory]
    [InlineData(0, DataVersion.HasSegments)]
    [InlineData(0, 1)]
    [InlineData(700_000, DataVersion.HasSegments)]             // the values return to memory after each compaction
    public void Packed_versions_follow_their_values_through_compactions_rewrites_and_restarts(long memoryBytes, int version)
    {
        var member = new SegmentMember(memoryBytes: memoryBytes) { Version = version };
        for (var round = 0; round < 2; round++)
        {
            Enumerable.Range(0, 60).ToList().ForEach(from => member.Put(40, from));
            member.Save();
            Assert.Contains(member.Root.Kv.Records(), static record => record is { IsPacked: true, InFile: not null });
            member.Apply(TestRequests.Compact(member.Machine.Store.CurrentRevision - 1400));
            member.Apply(static machine => machine.Store.CompactStep(300));
            member.Save();
            member.AssertWhole();
            member.Save();
            member.Idle();

            var files = member.Root.Kv.Records().Select(static record => record.InFile?.Path).OfType<string>();
            Assert.Empty(files.Except(member.Disk.Files()));
            member.Start();
            member.AssertWhole();
        }
    }

    private static SegmentMember Loaded(long memoryBytes, int keys = 30)
    {
        var member = new SegmentMember(memoryBytes: memoryBytes);
        member.Put(keys);
        member.Save();
        return member;
    }
}
