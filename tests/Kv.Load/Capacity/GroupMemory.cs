using System.Globalization;

namespace Kv.Load.Capacity;

/// <summary>Samples the memory of a control group without its page cache: anonymous and shared pages, kernel memory and socket buffers.</summary>
/// <remarks>The kernel's own peak includes the page cache, so it equals the limit for any server that writes files.</remarks>
internal sealed class GroupMemory : IAsyncDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(20);
    private readonly Lock _lock = new();
    private readonly string _folder;
    private readonly Timer _timer;
    private long _peakBytes;

    /// <summary>Starts sampling. The group must not have sockets yet.</summary>
    public GroupMemory(string folder)
    {
        _folder = folder;
        if (IsVersion1)
        {
            // Version 1 counts socket buffers only once they have a limit of their own. This one is never reached.
            File.WriteAllText(Path.Combine(folder, "memory.kmem.tcp.limit_in_bytes"), "1024G");
        }

        _timer = new Timer(_ => PeakBytes(), null, Interval, Interval);
    }

    /// <summary>Whether the machine limits memory with cgroup v1, where socket buffers do not count against the limit.</summary>
    public static bool IsVersion1 { get; } = File.ReadAllText("/proc/self/cgroup").Contains(":memory:", StringComparison.Ordinal);

    /// <summary>Whether the kernel has killed a process of the group for lack of memory.</summary>
    public bool HasKilled => Sum(IsVersion1 ? "memory.oom_control" : "memory.events", "oom_kill") > 0;

    /// <summary>Takes a sample, and returns the largest so far.</summary>
    public long PeakBytes()
    {
        var bytes = IsVersion1
            ? Sum("memory.stat", "rss", "shmem") + Number("memory.kmem.usage_in_bytes") + Number("memory.kmem.tcp.usage_in_bytes")
            : Sum("memory.stat", "anon", "shmem", "slab", "kernel_stack", "pagetables", "sock");
        lock (_lock)
        {
            _peakBytes = Math.Max(_peakBytes, bytes);
            return _peakBytes;
        }
    }

    public ValueTask DisposeAsync() => _timer.DisposeAsync();

    private long Number(string file) => long.Parse(File.ReadAllText(Path.Combine(_folder, file)), CultureInfo.InvariantCulture);

    private long Sum(string file, params string[] names) => File.ReadLines(Path.Combine(_folder, file))
        .Select(static line => line.Split(' '))
        .Where(fields => names.Contains(fields[0]))
        .Sum(static fields => long.Parse(fields[1], CultureInfo.InvariantCulture));
}
