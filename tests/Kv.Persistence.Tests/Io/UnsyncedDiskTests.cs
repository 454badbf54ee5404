using Kv.Persistence.Io;
using Kv.Testing;

namespace Kv.Persistence.Tests.Io;

public class UnsyncedDiskTests
{
    [Fact]
    public void Unsynced_writes_survive_a_process_crash_but_not_a_power_failure()
    {
        var below = new SimDisk(seed: 7);
        var disk = new UnsyncedDisk(below);
        disk.CreateDirectory("/d");
        using (var file = disk.Open("/d/f", DiskOpen.Create))
        {
            file.Write("hello"u8, 0);
            file.Sync();
        }

        disk.SyncDirectory("/d");
        Assert.Equal(0, below.Syncs);
        below.Kill();
        Assert.Equal("hello"u8.ToArray(), below.ReadAll("/d/f"));
        below.Crash(keepNothing: true);
        Assert.False(disk.FileExists("/d/f"));
    }
}
