using System.Globalization;

namespace Kv.Actors.Metrics;

/// <summary>The process's own metrics, under the names that Prometheus's client libraries use; read from <c>/proc</c> where there is one.</summary>
public static class MetricsProcess
{
    /// <summary>False on systems other than Linux, and in a container or <c>chroot</c> without <c>/proc</c>.</summary>
    private static readonly bool _hasProc = OperatingSystem.IsLinux() && File.Exists("/proc/self/limits");

    private static readonly double _start =
        ((_hasProc || !OperatingSystem.IsLinux()
            ? System.Diagnostics.Process.GetCurrentProcess().StartTime.ToUniversalTime()
            : DateTime.UtcNow) - DateTime.UnixEpoch).TotalSeconds;

    /// <summary>Adds <c>process_*</c>, <c>os_fd_*</c> and <c>dotnet_*</c>.</summary>
    public static void Register(MetricsRegistry registry)
    {
        ArgumentNullException.ThrowIfNull(registry);
        registry.CounterFrom(
            "process_cpu_seconds_total", "Total user and system CPU time spent in seconds.", () => Environment.CpuUsage.TotalTime.TotalSeconds);
        registry.GaugeFrom("process_resident_memory_bytes", "Resident memory size in bytes.", () => Environment.WorkingSet);
        registry.GaugeFrom("process_virtual_memory_bytes", "Virtual memory size in bytes.", static () => VirtualBytes());
        registry.GaugeFrom(
            "process_virtual_memory_max_bytes", "Maximum amount of virtual memory available in bytes.",
            static () => Limit("Max address space") is var limit && double.IsPositiveInfinity(limit) ? ulong.MaxValue : limit);
        registry.CounterFrom(
            "process_network_receive_bytes_total", "Number of bytes received by the process over the network.", static () => NetworkBytes("InOctets"));
        registry.CounterFrom(
            "process_network_transmit_bytes_total", "Number of bytes sent by the process over the network.", static () => NetworkBytes("OutOctets"));
        registry.GaugeFrom("process_start_time_seconds", "Start time of the process since unix epoch in seconds.", () => _start);
        registry.GaugeFrom("process_open_fds", "Number of open file descriptors.", static () => OpenFiles());
        registry.GaugeFrom("process_max_fds", "Maximum number of open file descriptors.", static () => FileLimit());
        registry.GaugeFrom("os_fd_used", "The number of used file descriptors.", static () => OpenFiles());
        registry.GaugeFrom("os_fd_limit", "The file descriptor limit.", static () => FileLimit());
        registry.GaugeFrom("dotnet_gc_heap_bytes", "Bytes in the managed heap.", static () => GC.GetTotalMemory(false));
        registry.CounterFrom(
            "dotnet_gc_pause_seconds_total", "Time that the garbage collector kept the process paused.", static () => GC.GetTotalPauseDuration().TotalSeconds);
        registry.CounterFrom("dotnet_gc_allocated_bytes_total", "Total number of bytes allocated.", static () => GC.GetTotalAllocatedBytes());
        registry.GaugeFrom("dotnet_threadpool_threads", "Threads in the pool.", static () => ThreadPool.ThreadCount);
        registry.GaugeFrom("dotnet_threadpool_queue_length", "Work items waiting for a pool thread.", static () => ThreadPool.PendingWorkItemCount);
        registry.CounterFrom("dotnet_gc_gen2_collections_total", "Full garbage collections.", static () => GC.CollectionCount(2));
    }

    /// <summary>Open file descriptors; NaN where the system has no <c>/proc</c>.</summary>
    public static double OpenFiles() => _hasProc ? Directory.EnumerateFileSystemEntries("/proc/self/fd").Count() - 1 : double.NaN;

    /// <summary>Limit of open file descriptors; infinity without a limit, NaN where the system has no <c>/proc</c>.</summary>
    public static double FileLimit() => Limit("Max open files");

    /// <summary>Number of threads; NaN where the system has no <c>/proc</c>.</summary>
    public static double Threads() => _hasProc ? Directory.EnumerateFileSystemEntries("/proc/self/task").Count() : double.NaN;

    /// <summary>Reads a soft limit by name; infinity without a limit, NaN where the system has no <c>/proc</c>.</summary>
    private static double Limit(string name)
    {
        if (!_hasProc)
        {
            return double.NaN;
        }

        foreach (var line in File.ReadLines("/proc/self/limits"))
        {
            if (line.StartsWith(name, StringComparison.Ordinal))
            {
                var soft = line[name.Length..].Split(' ', StringSplitOptions.RemoveEmptyEntries)[0];
                return soft == "unlimited" ? double.PositiveInfinity : double.Parse(soft, CultureInfo.InvariantCulture);
            }
        }

        return double.NaN;
    }

    /// <summary>Reads a field of <c>IpExt</c> for the process's network namespace, as Prometheus's own libraries do.</summary>
    private static double NetworkBytes(string field)
    {
        if (!_hasProc)
        {
            return double.NaN;
        }

        var lines = File.ReadLines("/proc/self/net/netstat").Where(static line => line.StartsWith("IpExt:", StringComparison.Ordinal))
            .Select(static line => line.Split(' ')).ToList();
        return lines is [var names, var values] && Array.IndexOf(names, field) is var at and >= 0
            ? double.Parse(values[at], CultureInfo.InvariantCulture)
            : double.NaN;
    }

    /// <summary>The first field of <c>statm</c>, in pages.</summary>
    private static double VirtualBytes() => _hasProc
        ? double.Parse(File.ReadAllText("/proc/self/statm").Split(' ')[0], CultureInfo.InvariantCulture) * Environment.SystemPageSize
        : double.NaN;
}
