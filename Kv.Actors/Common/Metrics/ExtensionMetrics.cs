namespace Kv.Actors.Metrics;

/// <summary>Metrics of the operator's own actors. Their label is the extension's name.</summary>
public sealed class ExtensionMetrics
{
    /// <summary>Registers the metrics.</summary>
    public ExtensionMetrics(MetricsRegistry registry)
    {
        ArgumentNullException.ThrowIfNull(registry);
        Running = registry.Gauges("kvactors_extension_running", "1 while an extension runs on this member.", "extension");
        Failures = registry.Counters(
            "kvactors_extension_failures_total", "The total number of failures of an extension, each followed by a restart.", "extension");
        BlockedSeconds = registry.Gauges(
            "kvactors_extension_blocked_seconds", "Seconds for which an extension has blocked its thread; 0 when it does not.", "extension");
        Writes = registry.Counters(
            "kvactors_extension_writes_total", "The total number of transactions and leases that an extension has requested.", "extension");
        AllocatedBytes = registry.Gauges("kvactors_extension_allocated_bytes", "Bytes that an extension's thread has allocated since it started.", "extension");
        StuckSeconds = registry.Gauges(
            "kvactors_extension_stuck_seconds", "Seconds for which an extension has had a message or a change, and has finished none.", "extension");
        ConsumerLag = registry.Gauges(
            "kvactors_consumer_lag_revisions", "Revisions since the oldest change that waits for a consumer on this member; 0 if none does.", "consumer");
    }

    /// <summary>1 while an extension runs.</summary>
    public MetricFamily<Gauge> Running { get; }

    /// <summary>Number of failures.</summary>
    public MetricFamily<Counter> Failures { get; }

    /// <summary>Seconds for which an extension has blocked its thread.</summary>
    public MetricFamily<Gauge> BlockedSeconds { get; }

    /// <summary>Number of transactions and leases that an extension has requested.</summary>
    public MetricFamily<Counter> Writes { get; }

    /// <summary>Bytes that an extension's thread has allocated.</summary>
    public MetricFamily<Gauge> AllocatedBytes { get; }

    /// <summary>Seconds for which an extension has not finished a message or a change.</summary>
    internal MetricFamily<Gauge> StuckSeconds { get; }

    /// <summary>The lag of each consumer, by its name.</summary>
    internal MetricFamily<Gauge> ConsumerLag { get; }
}
