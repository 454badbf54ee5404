using Kv.Gateway.Hosting;
using Kv.Gateway.Platform;
using Xunit;

namespace Kv.Gateway.Tests.Platform;

public sealed class ControlGroupTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory("kv-cgroup-").FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Theory]
    [InlineData("0::/slice/unit", "max", "max", null)]
    [InlineData("0::/slice/unit", "900", "500", 500L)]
    [InlineData("0::/slice/unit", "300", "max", 300L)]
    [InlineData("0::/", "300", "100", 300L)]
    [InlineData("4:memory:/slice/unit", "300", "500", null)]
    public void The_lowest_limit_of_the_group_and_its_parents_counts(string membership, string ofRoot, string ofUnit, long? expected)
    {
        Write("proc/self", "cgroup", membership);
        Write("sys/fs/cgroup", "memory.high", ofRoot);
        Write("sys/fs/cgroup/slice/unit", "memory.high", ofUnit);
        Assert.Equal(expected, ControlGroup.ReadMemoryHigh(_root));
    }

    [Theory]
    [InlineData(16_000, 256L, false, 192)]
    [InlineData(16_000, 256L, true, 160)]
    [InlineData(192, 1024L, true, 160)]
    [InlineData(16_000, null, true, 16_000)]
    public void The_heap_fits_into_the_lower_of_both_limits(long heapMiB, long? highMiB, bool hasCompiler, long expectedMiB) =>
        Assert.Equal(expectedMiB << 20, HeapLimit.Choose(heapMiB << 20, highMiB << 20, hasCompiler));

    [Theory]
    [InlineData("0::/slice/unit", "", "memory.max", "anon 700\nfile 9000\nshmem 30\nanon_thp 5")]
    [InlineData("0::/\n4:memory:/slice/unit", "memory", "memory.limit_in_bytes", "cache 9000\nrss 700\nrss_huge 5\nshmem 30\ntotal_rss 700")]
    public void A_group_with_its_own_limit_reports_the_memory_that_cannot_be_reclaimed(string membership, string controller, string limit, string statistics)
    {
        var slice = $"sys/fs/cgroup/{controller}/slice";
        Write("proc/self", "cgroup", membership);
        Write(slice, limit, "9223372036854771712");
        Write($"{slice}/unit", "memory.stat", statistics);
        Assert.Null(ControlGroup.OpenIfLimited(_root));

        Write($"{slice}/unit", limit, "1000");
        using var group = ControlGroup.OpenIfLimited(_root);
        Assert.Equal((730, 1000), (group?.ReadUsedBytes(), ControlGroup.ReadLimit(_root)));

        Write(slice, limit, "900");
        Assert.Null(ControlGroup.OpenIfLimited(_root));
        Assert.Equal(900, ControlGroup.ReadLimit(_root));
    }

    private void Write(string folder, string name, string line)
    {
        Directory.CreateDirectory(Path.Combine(_root, folder));
        File.WriteAllText(Path.Combine(_root, folder, name), $"{line}\n");
    }
}
