using Kv.Persistence.GarbageCollection;

namespace Kv.Actors.Metrics;

/// <summary>Metrics of parts that etcd has and this service does not (bbolt, the v2 store, Go's runtime), each with the nearest equivalent value.</summary>
/// <remarks>Dashboards, alerts and agents expect these names, and report missing ones as failures. They are registered on the first scrape.</remarks>
internal static class EtcdCompatibilityMetrics
{
    private const string NotApplicable = "Always 0: this service does not have this part of etcd.";

    private static readonly string[] _zeroGauges =
    [
        "etcd_mvcc_db_open_read_transactions", "etcd_grpc_proxy_cache_hits_total", "etcd_grpc_proxy_cache_keys_total", "etcd_grpc_proxy_cache_misses_total",
        "etcd_grpc_proxy_watchers_coalescing_total", "go_gc_gogc_percent", "go_memstats_buck_hash_sys_bytes",
        "go_memstats_gc_sys_bytes", "go_memstats_heap_objects",
        "go_memstats_heap_released_bytes", "go_memstats_last_gc_time_seconds", "go_memstats_mcache_inuse_bytes",
        "go_memstats_mcache_sys_bytes", "go_memstats_mspan_inuse_bytes",
        "go_memstats_mspan_sys_bytes", "go_memstats_other_sys_bytes", "go_memstats_stack_inuse_bytes", "go_memstats_stack_sys_bytes",
    ];

    private static readonly string[] _zeroCounters =
        ["etcd_debugging_store_watch_requests_total", "etcd_grpc_proxy_events_coalescing_total", "go_memstats_frees_total", "go_memstats_mallocs_total"];

    private static readonly string[] _zeroHistograms =
        ["etcd_debugging_disk_backend_commit_rebalance_duration_seconds", "etcd_debugging_disk_backend_commit_spill_duration_seconds"];

    /// <summary>Registers the metrics; their values come from <paramref name="metrics"/> and the process.</summary>
    public static void Register(MetricsRegistry registry, NodeMetrics metrics, PauseLog pauses)
    {
        foreach (var name in _zeroGauges)
        {
            registry.Gauge(name, NotApplicable);
        }

        foreach (var name in _zeroCounters)
        {
            registry.Counter(name, NotApplicable);
        }

        foreach (var name in _zeroHistograms)
        {
            registry.Histogram(name, NotApplicable, 0.001, 2, 14);
        }

        RegisterStore(registry, metrics);
        RegisterRuntime(registry, pauses);
    }

    private static void RegisterStore(MetricsRegistry registry, NodeMetrics metrics)
    {
        registry.HistogramFrom(
            "etcd_debugging_disk_backend_commit_write_duration_seconds", "Time to write to the WAL, excluding fsync, in seconds.", metrics.WalWriteDuration);
        registry.HistogramFrom(
            "etcd_debugging_mvcc_index_compaction_pause_duration_milliseconds",
            "Time for which one compaction step blocked writes, in milliseconds.", metrics.CompactionPause);
        registry.HistogramFrom("etcd_debugging_snap_save_total_duration_seconds", "Time to write a checkpoint, in seconds.", metrics.CheckpointDuration);
        registry.HistogramFrom("etcd_debugging_snap_save_marshalling_duration_seconds", "Time to write a checkpoint, in seconds.", metrics.CheckpointDuration);
        registry.HistogramFrom("etcd_snap_fsync_duration_seconds", "Time to fsync a checkpoint, in seconds.", metrics.CheckpointFsyncDuration);
        registry.GaugeFrom("etcd_server_snapshot_apply_in_progress_total", "Number of snapshots from the leader that are being received.",
            () => metrics.Peers.SnapshotReceives.Series().Sum(static series => ((Gauge)series.Instrument).Value));
        registry.CounterFrom("etcd_debugging_mvcc_range_total", "Total number of ranges seen by this member.", () => metrics.Ranges.Value);
        registry.Counters("etcd_debugging_store_reads_total", "Total number of ranges seen by this member.", "action")
            .With("getRecursive").From(() => metrics.Ranges.Value);
        registry.Counters("etcd_debugging_store_writes_total", "Total number of puts and deletes seen by this member.", "action")
            .With("set").From(() => metrics.Puts.Value + metrics.Deletes.Value);
        registry.CounterFrom("etcd_debugging_store_expires_total", "The total number of expired leases.", () => metrics.LeasesExpired.Value);
        registry.GaugeFrom("etcd_debugging_store_watchers", "Total number of watchers.", () => metrics.Watchers.Value);
    }

    private static void RegisterRuntime(MetricsRegistry registry, PauseLog pauses)
    {
        var version = $"dotnet{Environment.Version}";
        registry.Gauges("etcd_server_go_version", "Which runtime the server is running with.", "server_go_version").With(version).Set(1);
        registry.Gauges("go_info", "Information about the runtime.", "version").With(version).Set(1);
        registry.SummaryFrom("go_gc_duration_seconds", "Garbage collector pauses. The quantiles are those of the last 256.", () => Summarize(pauses));
        registry.GaugeFrom(
            "go_goroutines", "Number of thread pool threads plus queued work items.", static () => ThreadPool.ThreadCount + ThreadPool.PendingWorkItemCount);
        registry.GaugeFrom("go_threads", "Threads of the process.", static () => MetricsProcess.Threads());
        registry.GaugeFrom("go_sched_gomaxprocs_threads", "Processors that the process may use.", static () => Environment.ProcessorCount);
        registry.GaugeFrom("go_gc_gomemlimit_bytes", "Memory that the garbage collector may use.", static () => GC.GetGCMemoryInfo().TotalAvailableMemoryBytes);
        registry.GaugeFrom("go_memstats_alloc_bytes", "Bytes in the managed heap.", static () => GC.GetTotalMemory(false));
        registry.CounterFrom("go_memstats_alloc_bytes_total", "Total number of bytes allocated.", static () => GC.GetTotalAllocatedBytes());
        registry.GaugeFrom("go_memstats_heap_alloc_bytes", "Bytes in the managed heap.", static () => GC.GetTotalMemory(false));
        registry.GaugeFrom(
            "go_memstats_heap_inuse_bytes", "Size of the managed heap after the last collection.", static () => GC.GetGCMemoryInfo().HeapSizeBytes);
        registry.GaugeFrom(
            "go_memstats_heap_idle_bytes", "Bytes committed to the managed heap but not in use.",
            static () => GC.GetGCMemoryInfo() is var heap ? Math.Max(0, heap.TotalCommittedBytes - heap.HeapSizeBytes) : 0);
        registry.GaugeFrom("go_memstats_heap_sys_bytes", "Bytes committed to the managed heap.", static () => GC.GetGCMemoryInfo().TotalCommittedBytes);
        registry.GaugeFrom("go_memstats_sys_bytes", "Bytes committed to the managed heap.", static () => GC.GetGCMemoryInfo().TotalCommittedBytes);
        registry.GaugeFrom(
            "go_memstats_next_gc_bytes", "The garbage collector's high memory load threshold, in bytes.",
            static () => GC.GetGCMemoryInfo().HighMemoryLoadThresholdBytes);
    }

    private static Summary Summarize(PauseLog pauses) => new(Latest: 0, GC.GetTotalPauseDuration().TotalSeconds, GC.CollectionCount(0))
    {
        Sorted = [.. pauses.ToArray().Select(static pause => pause.TotalSeconds).Order()],
    };
}
