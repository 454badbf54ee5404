using Kv.Persistence.Io;
using Kv.Persistence.Wal;
using Kv.Testing;

namespace Kv.Persistence.Tests.Wal;

public sealed class PreallocatedSegmentsTests
{
    private const int Mebibytes = 16;

    /// <summary>Regression: on a slow disk, all writes stopped for the 64 syncs with which the next segment was filled.</summary>
    [Fact]
    public void A_writer_that_needs_the_spare_does_not_wait_for_its_zeros()
    {
        var disk = new SimDisk(1);
        disk.CreateDirectory("/wal");
        var spares = new PreallocatedSegments(disk, "/wal", Mebibytes << 20);
        IDiskFile? taken = null;
        var writer = new Thread(() => taken = spares.Take(sequence: 2, minBytes: 1));
        disk.SkipsSyncOf = StartWriter;

        spares.Prepare(sequence: 2, hasZeros: true);
        writer.Join();

        using var file = taken!;
        Assert.Equal(Mebibytes << 20, file.Length);
        Assert.InRange(disk.Syncs, 1, Mebibytes / 2);

        spares.Prepare(sequence: 3, hasZeros: true);
        Assert.True(disk.Syncs > Mebibytes);

        bool StartWriter(string path)
        {
            disk.SkipsSyncOf = null;
            writer.Start();
            SpinWait.SpinUntil(() => writer.ThreadState.HasFlag(ThreadState.WaitSleepJoin));
            return false;
        }
    }
}
