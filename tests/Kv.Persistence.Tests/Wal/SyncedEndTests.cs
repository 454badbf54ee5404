using Kv.Persistence.Io;
using Kv.Persistence.Wal;
using Kv.Testing;

namespace Kv.Persistence.Tests.Wal;

/// <summary>Tests that a log which ends before its recorded end is refused, and that no record refuses a complete log.</summary>
public sealed class SyncedEndTests
{
    private const string Short = "the log ends here, but it was synced up to";
    private static readonly string _first = WalDirectory.SegmentPath(WalFixture.Directory, 1);
    private static readonly string _record = SyncedEnd.PathIn(WalFixture.Directory);

    [Fact]
    public void The_record_has_the_documented_bytes()
    {
        var disk = new SimDisk(1);
        disk.CreateDirectory(WalFixture.Directory);
        var end = new SyncedEnd(WalFixture.Small.NewLogId, 2, 0x1230);
        end.WriteClosed(disk, WalFixture.Directory);

        var bytes = disk.ReadAll(_record);
        Assert.Equal(
            "4B5657414C454E44" + "01000000" + "00112233445566778899AABBCCDDEEFF" + "0200000000000000" + "3012000000000000" + new string('0', 32),
            Convert.ToHexString(bytes, 0, 60));
        Assert.Equal(BitConverter.GetBytes(Crc32C.Compute(bytes.AsSpan(0, 60))), bytes[60..]);
        Assert.Equal(end, SyncedEnd.Read(disk, _record));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void After_a_stop_zeros_from_any_byte_to_the_end_are_refused_and_no_file_changes(bool isCopy)
    {
        var disk = new SimDisk(1);
        var end = WriteAndStop(disk, count: 6);
        disk.Crash(keepNothing: true);
        if (isCopy)
        {
            disk.PutBack(disk.Copy(WalFixture.Directory), WalFixture.Directory, asFiles: true);
        }

        var whole = disk.ReadAll(_first);
        for (var from = SegmentHeader.Bytes; from < end.Offset; from++)
        {
            disk.Overwrite(_first, whole);
            Wipe(disk, _first, from);
            var operations = disk.Operations;

            var error = Assert.Throws<DamagedFileException>(() => WalFixture.Replay(disk));

            Assert.Contains($"{Short} offset {end.Offset} of segment 1", error.Message, StringComparison.Ordinal);
            Assert.Equal((_first, operations), (error.File, disk.Operations));
        }
    }

    [Fact]
    public void A_lost_segment_is_refused_even_if_the_seal_before_it_is_lost_too()
    {
        var disk = new SimDisk(1);
        var early = WriteAndStop(disk, count: 6);
        Assert.Equal(2, WriteAndStop(disk, count: 16).Sequence);
        disk.Delete(WalDirectory.SegmentPath(WalFixture.Directory, 2));
        Wipe(disk, _first, early.Offset);

        Assert.Contains(Short, Assert.Throws<DamagedFileException>(() => WalFixture.Replay(disk)).Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_open_log_records_its_end_without_a_sync_so_that_damage_after_a_kill_is_refused()
    {
        var disk = new SimDisk(1);
        using var writer = WalWriter.Open(disk, WalFixture.Directory, WalFixture.Small with { FirstSegmentBytes = 1 << 20 });
        var syncs = disk.Syncs;
        var last = await writer.AppendAsync(1, WalFixture.Payload(0, 100));
        await Eventually.HoldsAsync(() => SyncedEnd.Read(disk, _record)?.Offset == writer.Next.Offset);
        Assert.Equal(syncs + 1, disk.Syncs);

        disk.Kill();
        Wipe(disk, _first, last.Offset);

        Assert.Contains(Short, Assert.Throws<DamagedFileException>(() => WalFixture.Replay(disk)).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_copy_of_an_open_log_opens_although_its_record_is_newer_than_its_segments(bool tellsCopies)
    {
        var (disk, steps) = (new SimDisk(1) { TellsCopies = tellsCopies || !OperatingSystem.IsLinux() }, new Steps());
        using var writer = Open(disk, steps);
        Append(writer, steps, 0);
        var segment = disk.ReadAll(_first);
        while (writer.Next.Sequence == 1)
        {
            Append(writer, steps, 1);
        }

        disk.CreateDirectory("/copy");
        disk.Overwrite(WalDirectory.SegmentPath("/copy", 1), segment);
        disk.Overwrite(SyncedEnd.PathIn("/copy"), disk.ReadAll(_record));

        using var copy = WalLog.Open(disk, "/copy", WalFixture.Small, null, null);
        Assert.Equal(1, copy.Recovery.Records);
    }

    /// <summary><see cref="WalLog"/> by itself neither updates nor deletes the record, like release 0.5.0.</summary>
    [Fact]
    public void A_record_that_an_older_release_has_left_behind_refuses_neither_its_longer_log_nor_its_new_one()
    {
        var disk = new SimDisk(1);
        WriteAndStop(disk, count: 6);
        using (var log = WalLog.Open(disk, WalFixture.Directory, WalFixture.Small, null, null))
        {
            WalFixture.Commit(log, [WalFixture.Payload(0, 1500)]);
            Assert.Equal(2, log.Next.Sequence);
        }

        Assert.Equal(7, WalFixture.Replay(disk).Count);

        WalDirectory.SetAside(disk, WalFixture.Directory);
        WalLog.Open(disk, WalFixture.Directory, WalFixture.Small with { NewLogId = Guid.AllBitsSet }, null, null).Dispose();
        Assert.Empty(WalFixture.Replay(disk));
    }

    [Fact]
    public void A_damaged_record_is_ignored_and_replaced()
    {
        var disk = new SimDisk(1);
        WriteAndStop(disk, count: 6);
        var whole = disk.ReadAll(_record);
        for (var at = 0; at < whole.Length; at++)
        {
            var flipped = whole.ToArray();
            flipped[at] ^= 0x40;
            foreach (var damaged in new[] { flipped, whole[..at] })
            {
                disk.Overwrite(_record, damaged);
                Assert.Equal(6, WalFixture.Replay(disk).Count);
            }
        }

        var end = WriteAndStop(disk, count: 1);
        Assert.Equal(end.Offset, SyncedEnd.Read(disk, _record)?.Offset);

        disk.MakeUnreadable(_record, 0);
        Assert.Equal(7, WalFixture.Replay(disk).Count);
    }

    [Fact]
    public void A_run_without_a_write_leaves_the_record_alone()
    {
        var disk = new SimDisk(1);
        WriteAndStop(disk, count: 6);
        disk.Delete(_record);

        WriteAndStop(disk, count: 0);

        Assert.False(disk.FileExists(_record));
    }

    [Fact]
    public void A_log_without_syncs_records_its_end_only_at_a_stop()
    {
        var (disk, steps) = (new SimDisk(1), new Steps());
        using (var writer = Open(new UnsyncedDisk(disk), steps))
        {
            Append(writer, steps, 0);
            Assert.Null(SyncedEnd.Read(disk, _record));
        }

        Assert.NotNull(SyncedEnd.Read(disk, _record));
    }

    [Fact]
    public async Task A_disk_that_hangs_does_not_keep_the_log_from_closing()
    {
        var disk = new SimDisk(1);
        var writer = WalWriter.Open(disk, WalFixture.Directory, WalFixture.Small with { FirstSegmentBytes = 1 << 20 });
        await writer.AppendAsync(1, WalFixture.Payload(0, 100));
        disk.Answers = false;

        writer.Dispose();

        disk.Answers = true;
        Assert.Single(WalFixture.Replay(disk));
    }

    [Fact]
    public void Power_loss_at_any_operation_of_writes_removals_and_stops_leaves_a_log_that_opens()
    {
        for (var crash = 0; ; crash++)
        {
            var disk = new SimDisk(crash) { CrashAfter = crash };
            var failure = Record.Exception(() =>
            {
                WriteAndStop(disk, count: 20);
                WriteAndStop(disk, count: 20, removesSegments: true);
            });
            Assert.True(failure is null or IOException, $"crash {crash}: {failure}");
            var hasCrashed = disk.HasCrashed;
            disk.Crash();

            Assert.Null(Record.Exception(() => WalFixture.Replay(disk)));
            if (!hasCrashed)
            {
                Assert.False(disk.FileExists(_first));
                return;
            }
        }
    }

    private static WalWriter Open(IDisk disk, Steps steps) =>
        WalWriter.Open(disk, WalFixture.Directory, WalFixture.Small with { Executor = steps, CompleteInline = true });

    private static void Append(WalWriter writer, Steps steps, int number) => steps.Finish(writer.AppendAsync(1, WalFixture.Payload(number, 100)).AsTask());

    private static WalPosition WriteAndStop(SimDisk disk, int count, bool removesSegments = false)
    {
        var steps = new Steps();
        using var writer = Open(disk, steps);
        for (var number = 0; number < count; number++)
        {
            Append(writer, steps, number);
        }

        if (removesSegments)
        {
            steps.Finish(writer.RemoveBelowAsync(long.MaxValue).AsTask());
        }

        return writer.Next;
    }

    private static void Wipe(SimDisk disk, string path, long from)
    {
        var bytes = disk.ReadAll(path);
        bytes.AsSpan((int)from).Clear();
        disk.Overwrite(path, bytes);
    }
}
