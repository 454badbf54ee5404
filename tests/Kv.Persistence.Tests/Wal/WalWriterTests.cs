using Kv.Persistence.Io;
using Kv.Persistence.Wal;
using Kv.Testing;

namespace Kv.Persistence.Tests.Wal;

public sealed class WalWriterTests
{
    private sealed class Watching : IWalObserver
    {
        public List<int> Commits { get; } = [];

        public List<int> Threads { get; } = [];

        public List<long> Gone { get; } = [];

        public TaskCompletionSource<Exception> Failure { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource<Exception> Housekeeping { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public SemaphoreSlim Removals { get; } = new(0);

        /// <summary>If set, the first commit waits for it.</summary>
        public SemaphoreSlim? Hold { get; init; }

        public SemaphoreSlim Holding { get; } = new(0);

        /// <summary>The observed changes between waiting for the disk and not, in order.</summary>
        public List<bool> Waits { get; } = [];

        public void WaitsForDisk(bool isWaiting) => Waits.Add(isWaiting);

        public void Committed(int records, int bytes, TimeSpan write, TimeSpan sync)
        {
            Commits.Add(records);
            Threads.Add(Environment.CurrentManagedThreadId);
            if (Hold is null || Commits.Count > 1)
            {
                return;
            }

            Holding.Release();
            Hold.Wait();
        }

        public void Rolled(long sequence, long sizeBytes)
        {
        }

        public void Removed(long sequence)
        {
            Gone.Add(sequence);
            Removals.Release();
        }

        public void HousekeepingFailed(Exception error) => Housekeeping.TrySetResult(error);

        public void Failed(Exception error) => Failure.TrySetResult(error);
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, true)]
    public async Task Records_of_many_callers_are_durable_in_each_caller_s_order(bool inline, bool complete)
    {
        var disk = new SimDisk(1);
        var options = WalFixture.Small with { SegmentBytes = 16384, WriteInline = inline, CompleteInline = complete, PrepareAhead = true };
        using (var writer = WalWriter.Open(disk, WalFixture.Directory, options))
        {
            await Task.WhenAll(Enumerable.Range(0, 8).Select(caller => Task.Run(async () =>
            {
                for (var i = 0; i < 100; i++)
                {
                    await writer.AppendAsync(1, BitConverter.GetBytes((caller * 1000) + i));
                }
            })));
            await Task.Yield();   // this may be the writer thread, which cannot close the log
        }

        var values = WalFixture.Replay(disk, options).Select(b => BitConverter.ToInt32(b)).ToList();
        Assert.Equal(800, values.Count);
        for (var caller = 0; caller < 8; caller++)
        {
            Assert.Equal(Enumerable.Range(caller * 1000, 100), values.Where(v => v / 1000 == caller));
        }
    }

    [Fact]
    public async Task A_caller_writes_inline_only_small_records_and_only_while_it_may_block()
    {
        var mayWait = true;
        var watching = new Watching();
        var options = WalFixture.Small with
        {
            FirstSegmentBytes = 65536,
            WriteInline = true,
            InlineBytes = WalRecord.Size(100),
            MayWait = () => mayWait,
        };
        using var writer = WalWriter.Open(new SimDisk(1), WalFixture.Directory, options, null, watching);

        async Task<bool> WritesItself(int bytes)
        {
            var caller = Environment.CurrentManagedThreadId;
            await writer.AppendAsync(1, new byte[bytes]);
            return watching.Threads[^1] == caller;
        }

        Assert.True(await WritesItself(100));
        Assert.False(await WritesItself(200));
        mayWait = false;
        Assert.False(await WritesItself(100));
        mayWait = true;
        // The writer thread may still be finishing its last write, and then handles this write as well.
        var itself = false;
        for (var tries = 0; tries < 1000 && !itself; tries++)
        {
            itself = await WritesItself(1);
        }

        Assert.True(itself);
        await Task.Yield();   // this may be the writer thread, which cannot close the log
    }

    [Fact]
    public async Task Appends_queued_during_a_sync_share_one_write_and_one_sync()
    {
        var disk = new SimDisk(1);
        using var release = new SemaphoreSlim(0);
        var watching = new Watching { Hold = release };
        using var writer = WalWriter.Open(disk, WalFixture.Directory, WalFixture.Small with { FirstSegmentBytes = 65536 }, null, watching);
        var queued = new List<Task> { writer.AppendAsync(1, [1]).AsTask() };
        await watching.Holding.WaitAsync();   // the writer thread is paused after its first sync
        for (var i = 0; i < 50; i++)
        {
            queued.Add(writer.AppendAsync(1, [2]).AsTask());
        }

        var syncs = disk.Syncs;
        release.Release();
        await Task.WhenAll(queued);
        Assert.Equal([1, 50], watching.Commits);
        Assert.Equal(syncs + 1, disk.Syncs);
    }

    [Fact]
    public async Task A_lone_append_costs_exactly_one_sync()
    {
        var disk = new SimDisk(1);
        using var writer = WalWriter.Open(disk, WalFixture.Directory, WalFixture.Small with { FirstSegmentBytes = 1 << 20 });
        var before = disk.Syncs;
        for (var i = 0; i < 100; i++)
        {
            await writer.AppendAsync(1, WalFixture.Payload(i, 256));
        }

        Assert.Equal(before + 100, disk.Syncs);
    }

    [Fact]
    public async Task Records_that_take_several_writes_are_read_back_whole_and_cost_one_sync_each()
    {
        int[] sizes = [100, (512 << 10) - 100, 512 << 10, 1, 3_000_000, 1, 1, 1 << 20];
        var payloads = sizes.Select(static (size, index) => WalFixture.Payload(index, size)).ToList();
        var disk = new SimDisk(1);
        var options = WalFixture.Small with { FirstSegmentBytes = 8 << 20 };
        using (var writer = WalWriter.Open(disk, WalFixture.Directory, options))
        {
            var before = disk.Syncs;
            foreach (var payload in payloads)
            {
                await writer.AppendAsync(1, payload);
            }

            Assert.Equal(before + sizes.Length, disk.Syncs);
        }

        WalFixture.AssertSame(payloads, WalFixture.Replay(disk, options), "after the writes");
    }

    [Fact]
    public async Task A_failed_sync_ends_the_log_and_is_never_retried()
    {
        var disk = new SimDisk(1);
        var watching = new Watching();
        using var writer = WalWriter.Open(disk, WalFixture.Directory, WalFixture.Small, null, watching);
        await writer.AppendAsync(1, "kept"u8);
        (disk.FailSyncsOnly, disk.FailAt) = (true, disk.Syncs + 1);
        var error = await Assert.ThrowsAsync<LogFailedException>(async () => await writer.AppendAsync(1, "lost"u8));
        Assert.Contains("EIO", error.Message, StringComparison.Ordinal);
        Assert.Contains("EIO", (await watching.Failure.Task).Message, StringComparison.Ordinal);
        var syncs = disk.Syncs;
        await Assert.ThrowsAsync<LogFailedException>(async () => await writer.AppendAsync(1, "refused"u8));
        Assert.Equal(syncs, disk.Syncs);
        Assert.NotNull(writer.Failure);
        writer.Dispose();
        disk.Crash(keepNothing: true);
        WalFixture.AssertSame(["kept"u8.ToArray()], WalFixture.Replay(disk), "after the failed sync");
    }

    [Fact]
    public async Task Everything_queued_fails_with_the_write_that_failed()
    {
        var disk = new SimDisk(1);
        using var writer = WalWriter.Open(disk, WalFixture.Directory, WalFixture.Small);
        disk.FailAt = disk.Operations + 1;
        var appends = Enumerable.Range(0, 20).Select(_ => Task.Run(async () => await writer.AppendAsync(1, [1]))).ToList();
        foreach (var append in appends)
        {
            await Assert.ThrowsAsync<LogFailedException>(() => append);
        }
    }

    [Fact]
    public async Task A_full_disk_is_reported_and_the_log_reopens_once_there_is_space()
    {
        var disk = new SimDisk(1);
        var watching = new Watching();
        var acknowledged = new List<byte[]>();
        using (var writer = WalWriter.Open(disk, WalFixture.Directory, WalFixture.Small with { PrepareAhead = true }, null, watching))
        {
            disk.CapacityBytes = 5000;   // two segments fit, a third does not
            var error = await Assert.ThrowsAsync<LogFailedException>(async () =>
            {
                for (var i = 0; i < 100; i++)
                {
                    await writer.AppendAsync(1, WalFixture.Payload(i, 300));
                    acknowledged.Add(WalFixture.Payload(i, 300));
                }
            });
            Assert.IsType<DiskFullException>(error.InnerException);
            Assert.Contains("no space left", error.Message, StringComparison.Ordinal);
            var missing = WalFixture.Small.SegmentBytes - (disk.CapacityBytes - disk.UsedBytes);
            Assert.EndsWith($"Free {missing + (1 << 20)} bytes or more", error.Message, StringComparison.Ordinal);
            Assert.IsType<DiskFullException>(await watching.Housekeeping.Task);   // detected before the segment was needed
        }

        Assert.InRange(acknowledged.Count, 8, 12);
        // A leftover file would keep its blocks.
        Assert.DoesNotContain(disk.List(WalFixture.Directory), static name => name.EndsWith(".tmp", StringComparison.Ordinal));
        disk.CapacityBytes = long.MaxValue;
        WalFixture.AssertSame(acknowledged, WalFixture.Replay(disk), "after the disk was full");
    }

    /// <summary>Filling a file of 64 MiB takes longer than the rest of a start.</summary>
    [Fact]
    public async Task The_next_segment_is_created_once_some_of_the_current_one_is_written()
    {
        const int Segment = 1 << 20;
        var (disk, steps) = (new SimDisk(1), new Steps());
        using var writer = WalWriter.Open(
            disk, WalFixture.Directory, WalFixture.Small with { SegmentBytes = Segment, FirstSegmentBytes = Segment, PrepareAhead = true, Executor = steps });
        Assert.False(await HasNextAfter(40_000));
        Assert.True(await HasNextAfter(40_000));

        async Task<bool> HasNextAfter(int bytes)
        {
            var written = writer.AppendAsync(1, new byte[bytes]);
            steps.RunAll();
            await written;
            return disk.List(WalFixture.Directory).Any(static name => name.EndsWith(".spare", StringComparison.Ordinal));
        }
    }

    [Fact]
    public async Task An_ended_segment_gets_no_further_record()
    {
        var disk = new SimDisk(1);
        byte[][] payloads = [WalFixture.Payload(0, 30), WalFixture.Payload(1, 30), WalFixture.Payload(2, 30)];
        using (var writer = WalWriter.Open(disk, WalFixture.Directory, WalFixture.Small))
        {
            var first = await writer.AppendAsync(1, payloads[0]);
            writer.EndSegment(first.Sequence);
            var second = await writer.AppendAsync(1, payloads[1]);
            writer.EndSegment(first.Sequence);
            var third = await writer.AppendAsync(1, payloads[2]);
            Assert.Equal([1, 2, 2], [first.Sequence, second.Sequence, third.Sequence]);
        }

        Assert.Equal(payloads, WalFixture.Replay(disk));
    }

    [Fact]
    public async Task Segments_below_are_removed_and_the_log_still_opens()
    {
        var disk = new SimDisk(1);
        var watching = new Watching();
        long last;
        using (var writer = WalWriter.Open(disk, WalFixture.Directory, WalFixture.Small, null, watching))
        {
            for (var i = 0; writer.Next.Sequence < 5; i++)
            {
                await writer.AppendAsync(1, WalFixture.Payload(i, 300));
            }

            await writer.RemoveBelowAsync(4);
            for (var i = 0; i < 3; i++)
            {
                await watching.Removals.WaitAsync();
            }

            Assert.Equal([1, 2, 3], watching.Gone);
            Assert.Equal(4, writer.FirstSequence);
            await writer.RemoveBelowAsync(100);   // the current segment stays
            await watching.Removals.WaitAsync();
            last = writer.Next.Sequence;
        }

        Assert.Equal([Path.GetFileName(WalDirectory.SegmentPath("", last)), DataLayout.SyncedEnd], disk.List(WalFixture.Directory));
        Assert.NotEmpty(WalFixture.Replay(disk));
    }

    /// <summary>Otherwise every later removal fails too, because its first file is already gone, and no more segments are removed.</summary>
    [Fact]
    public void Removal_continues_after_a_failed_sync()
    {
        var disk = new SimDisk(1);
        using var log = WalLog.Open(disk, WalFixture.Directory, WalFixture.Small, null, null);
        for (var i = 0; log.Next.Sequence < 5; i++)
        {
            WalFixture.Commit(log, [WalFixture.Payload(i, 300)]);
        }

        disk.FailAt = disk.Operations + 2;
        Assert.Contains("EIO", Assert.Throws<IOException>(() => log.RemoveBelow(4)).Message, StringComparison.Ordinal);
        log.RemoveBelow(4);
        Assert.Equal(4, log.FirstSequence);
        Assert.False(disk.FileExists(WalDirectory.SegmentPath(WalFixture.Directory, 3)));
    }

    [Fact]
    public async Task Removal_crashed_at_every_operation_leaves_a_log_that_opens()
    {
        for (var crash = 1; crash < 15; crash++)
        {
            var disk = new SimDisk(crash);
            using (var log = WalLog.Open(disk, WalFixture.Directory, WalFixture.Small, null, null))
            {
                for (var i = 0; log.Next.Sequence < 5; i++)
                {
                    WalFixture.Commit(log, [WalFixture.Payload(i, 300)]);
                }
            }

            disk.CrashAfter = disk.Operations + crash;
            try
            {
                using var writer = WalWriter.Open(disk, WalFixture.Directory, WalFixture.Small);
                await writer.RemoveBelowAsync(4);
            }
            catch (IOException)
            {
                // the crash hit the opening of the log or the record of the removal
            }

            disk.Crash();
            var replayed = WalFixture.Replay(disk);
            Assert.True(replayed.Count > 0, $"crash {crash}");
        }
    }

    [Fact]
    public async Task A_record_longer_than_a_segment_gets_one_of_its_own_size()
    {
        var disk = new SimDisk(1);
        byte[][] payloads = [WalFixture.Payload(1, 10), WalFixture.Payload(2, 100_000), WalFixture.Payload(3, 10)];
        using (var writer = WalWriter.Open(disk, WalFixture.Directory, WalFixture.Small))
        {
            foreach (var payload in payloads)
            {
                await writer.AppendAsync(1, payload);
            }
        }

        WalFixture.AssertSame(payloads, WalFixture.Replay(disk), "long record");
    }

    [Fact]
    public async Task A_reader_sees_the_durable_records_from_its_start_position_across_segments()
    {
        var disk = new SimDisk(1);
        using var writer = WalWriter.Open(disk, WalFixture.Directory, WalFixture.Small);
        var positions = new List<WalPosition>();
        for (var i = 0; i < 30; i++)
        {
            positions.Add(await writer.AppendAsync(1, WalFixture.Payload(i, 300)));
        }

        for (var from = 0; from < 30; from++)
        {
            using var reader = writer.Read(positions[from]);
            for (var i = from; i < 30; i++)
            {
                Assert.True(reader.TryRead(out var position, out _, out var payload));
                Assert.Equal(positions[i], position);
                Assert.True(payload.SequenceEqual(WalFixture.Payload(i, 300)));
            }

            Assert.False(reader.TryRead(out _, out _, out _));
        }
    }

    [Fact]
    public void A_second_opener_is_refused()
    {
        var disk = new SimDisk(1);
        using var writer = WalWriter.Open(disk, WalFixture.Directory, WalFixture.Small);
        Assert.Throws<DiskLockedException>(() => WalWriter.Open(disk, WalFixture.Directory, WalFixture.Small));
    }

    [Fact]
    public void A_directory_with_etcds_log_is_refused()
    {
        var disk = new SimDisk(1);
        disk.CreateDirectory(WalFixture.Directory);
        disk.Overwrite(WalFixture.Directory + "/0000000000000000-0000000000000000.wal", [1, 2, 3]);
        Assert.Contains(
            "etcd", Assert.Throws<ForeignDirectoryException>(() => WalWriter.Open(disk, WalFixture.Directory, WalFixture.Small)).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public void Options_out_of_bounds_name_the_bound()
    {
        var error = Assert.Throws<ArgumentException>(() => (WalFixture.Small with { SegmentBytes = 3 }).Validate());
        Assert.Equal("SegmentBytes must be between 512 and 1099511627776, not 3", error.Message);
    }

    /// <summary>
    /// Prefilling with zeros doubles the disk writes, which hurts large writes. It isolates the log's syncs from other files, which helps small
    /// writes.
    /// </summary>
    [Fact]
    public void The_next_segment_is_filled_with_zeros_after_small_writes_only()
    {
        const int Segment = 256 << 10;
        var written = 0L;
        var disk = new SimDisk(1) { Observer = (_, what, _, bytes) => written += what == "write" ? bytes : 0 };
        using var log = WalLog.Open(disk, WalFixture.Directory, WalFixture.Small with { SegmentBytes = Segment, FirstSegmentBytes = Segment }, null, null);
        Fill(40_000);
        Assert.Equal(0, ZerosOfNext());
        Fill(1000);
        Assert.Equal(Segment, ZerosOfNext());

        void Fill(int bytes)
        {
            for (var segment = log.Next.Sequence; log.Next.Sequence == segment;)
            {
                WalFixture.Commit(log, [WalFixture.Payload(1, bytes)]);
            }
        }

        long ZerosOfNext()
        {
            written = 0;
            log.PrepareNext();
            return written;
        }
    }
}
