using Kv.Persistence.Io;
using Kv.Persistence.Wal;
using Kv.Testing;

namespace Kv.Persistence.Tests.Wal;

/// <summary>Tests power loss at any operation. All acknowledged records must survive; of the others, only a prefix of whole records of one write may.</summary>
public sealed class WalCrashTests
{
    [Theory]
    [InlineData(512)]
    [InlineData(4096)]
    public void Power_loss_at_every_single_operation_loses_nothing_acknowledged(int sectorBytes)
    {
        var total = Run(new SimDisk(0, sectorBytes), 7, long.MaxValue, rounds: 1);
        for (var crash = 0; crash < total; crash++)
        {
            for (var seed = 1; seed <= 3; seed++)
            {
                Run(new SimDisk((crash * 10) + seed, sectorBytes), 7, crash, rounds: 1);
            }
        }
    }

    [Fact]
    public void Repeated_power_loss_under_random_load_loses_nothing_acknowledged()
    {
        for (var seed = 1; seed <= 250; seed++)
        {
            Run(new SimDisk(seed, seed % 2 == 0 ? 512 : 4096), seed, crash: -1, rounds: 5);
        }
    }

    /// <summary>The start overwrites a torn write with zeros, and that can be torn too, even within a header.</summary>
    [Fact]
    public void Power_loss_while_a_torn_write_is_cut_off_leaves_a_log_that_opens()
    {
        for (var seed = 1; seed <= 2000; seed++)
        {
            var disk = new SimDisk(seed);
            byte[][] records = [WalFixture.Payload(0, 40), WalFixture.Payload(1, 40)];
            using (var log = WalLog.Open(disk, WalFixture.Directory, WalFixture.Small, null, null))
            {
                WalFixture.Commit(log, [records[0]]);
                var torn = WalFixture.Commit(log, [records[1]])[0];
                using var file = disk.Open(WalDirectory.SegmentPath(WalFixture.Directory, 1), DiskOpen.Write);
                file.Write(new byte[64], torn.Offset + WalRecord.HeaderBytes + 6);
                file.Sync();
            }

            disk.CrashAfter = disk.Operations + (seed % 8);
            var crash = Record.Exception(() => WalFixture.Replay(disk));
            Assert.True(crash is null or SimCrashException, $"{crash}");
            disk.Crash();
            WalFixture.AssertSame([records[0]], WalFixture.Replay(disk), $"seed {seed}");
        }
    }

    [Fact]
    public void Losing_all_unsynced_data_loses_nothing_acknowledged()
    {
        for (var seed = 1; seed <= 50; seed++)
        {
            Run(new SimDisk(seed), seed, crash: -1, rounds: 3, keepNothing: true);
        }
    }

    /// <summary>
    /// Found by simulation seed 20 with one member: a failed sync, a restart that reads the write from the page cache, more writes, then a power
    /// loss.
    /// </summary>
    [Theory]
    [InlineData(512)]
    [InlineData(4096)]
    public void Data_left_in_the_page_cache_by_a_failed_sync_is_made_durable_before_further_writes(int sectorBytes)
    {
        for (var failing = 1; failing <= 30; failing++)
        {
            var disk = new SimDisk(failing, sectorBytes) { FailSyncsOnly = true };
            var options = WalFixture.Small with { SegmentBytes = 1 << 16, FirstSegmentBytes = 1 << 16 };
            var number = 0;
            try
            {
                using var log = WalLog.Open(disk, WalFixture.Directory, options, null, null);
                disk.FailAt = disk.Syncs + failing;
                while (true)
                {
                    WalFixture.Commit(log, [WalFixture.Payload(number++, 100), WalFixture.Payload(number++, 300)]);
                }
            }
            catch (IOException)
            {
                disk.Kill();       // the process ends, the machine does not
            }

            var expected = new List<byte[]>();
            using (var log = WalLog.Open(
                disk, WalFixture.Directory, options, (in WalPosition _, byte _, ReadOnlySpan<byte> payload) => expected.Add(payload.ToArray()), null))
            {
                Assert.Equal(number, expected.Count);
                expected.Add(WalFixture.Payload(number, 50));
                WalFixture.Commit(log, [expected[^1]]);
            }

            disk.Crash(keepNothing: true);
            WalFixture.AssertSame(expected, WalFixture.Replay(disk, options), $"failing sync {failing}");
        }
    }

    [Fact]
    public void A_segment_whose_directory_was_not_synced_does_not_lose_later_writes()
    {
        for (var failing = 1L; failing <= 60; failing++)
        {
            var disk = new SimDisk((int)failing);
            var number = 0;
            try
            {
                using var log = WalLog.Open(disk, WalFixture.Directory, WalFixture.Small, null, null);
                disk.FailAt = disk.Operations + failing;
                while (true)
                {
                    WalFixture.Commit(log, [WalFixture.Payload(number++, 400)]);
                }
            }
            catch (IOException)
            {
                disk.Kill();
            }

            var expected = new List<byte[]>();
            using (var log = WalLog.Open(
                disk, WalFixture.Directory, WalFixture.Small, (in WalPosition _, byte _, ReadOnlySpan<byte> payload) => expected.Add(payload.ToArray()), null))
            {
                expected.Add(WalFixture.Payload(number, 50));
                WalFixture.Commit(log, [expected[^1]]);
            }

            disk.Crash(keepNothing: true);
            WalFixture.AssertSame(expected, WalFixture.Replay(disk), $"failing operation {failing}");
        }
    }

    /// <summary>Commits random batches with the given crashes, and checks the log after each crash.</summary>
    /// <returns>The number of disk operations.</returns>
    private static long Run(SimDisk disk, int loadSeed, long crash, int rounds, bool keepNothing = false)
    {
        var random = new Random(loadSeed);
        var durable = new List<byte[]>();
        var number = 0;
        for (var round = 0; round < rounds; round++)
        {
            var context = $"disk seed {disk.Seed}, load seed {loadSeed}, crash {crash}, round {round}";
            disk.CrashAfter = crash < 0 ? disk.Operations + random.Next(120) : crash;
            IReadOnlyList<byte[]> inFlight = [];
            try
            {
                using var log = WalLog.Open(disk, WalFixture.Directory, WalFixture.Small, null, null);
                for (var commit = 0; commit < 25; commit++)
                {
                    inFlight = [.. Enumerable.Range(0, random.Next(1, 5))
                        .Select(_ => WalFixture.Payload(number++, random.Next(4) == 0 ? random.Next(2500) : random.Next(120)))];
                    WalFixture.Commit(log, inFlight);
                    durable.AddRange(inFlight);
                    inFlight = [];
                }
            }
            catch (SimCrashException)
            {
                // the injected crash; writes in flight may or may not survive
            }

            disk.Crash(keepNothing);
            var replayed = WalFixture.Replay(disk);
            Assert.True(
                replayed.Count >= durable.Count && replayed.Count <= durable.Count + inFlight.Count,
                $"{replayed.Count} records, {durable.Count} acknowledged, {inFlight.Count} in flight; {context}");
            durable.AddRange(inFlight.Take(replayed.Count - durable.Count));
            WalFixture.AssertSame(durable, replayed, context);
        }

        return disk.Operations;
    }
}
