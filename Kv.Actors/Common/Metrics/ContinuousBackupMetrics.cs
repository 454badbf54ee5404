namespace Kv.Actors.Metrics;

/// <summary>The metrics of the continuous backup. All are 0 on a member without <c>--backup-to</c>.</summary>
internal sealed class ContinuousBackupMetrics(MetricsRegistry registry)
{
    /// <summary>The newest write that can be restored.</summary>
    public Gauge NewestWrite { get; } = registry.Gauge(
        "kvactors_continuous_backup_newest_write_timestamp_seconds", "Unix time of the newest write that can be restored; 0 while there is none.");

    /// <summary>The age of the oldest write that cannot.</summary>
    public Gauge Lag { get; } = registry.Gauge(
        "kvactors_continuous_backup_lag_seconds", "Age of the oldest write that cannot be restored from the continuous backup yet; 0 if all can.");

    /// <summary>Whether the last attempt has failed.</summary>
    public Gauge Failing { get; } = registry.Gauge(
        "kvactors_continuous_backup_failing", "1 while this member cannot list the continuous backup or upload to it.");

    /// <summary>The memory of the entries that wait.</summary>
    public Gauge BufferBytes { get; } = registry.Gauge(
        "kvactors_continuous_backup_buffer_bytes", "Memory of the changes that this member keeps until they are uploaded.");

    /// <summary>Timelines of other histories.</summary>
    public Gauge UnrelatedTimelines { get; } = registry.Gauge(
        "kvactors_continuous_backup_unrelated_timelines", "Timelines with this cluster's id that are not earlier parts of its history.");

    /// <summary>Uploaded bytes.</summary>
    public Counter UploadedBytes { get; } = registry.Counter(
        "kvactors_continuous_backup_uploaded_bytes_total", "Bytes that this member has uploaded to the continuous backup.");

    /// <summary>Gaps.</summary>
    public Counter Gaps { get; } = registry.Counter(
        "kvactors_continuous_backup_gaps_total", "Gaps that this member has left or found in the continuous backup, after an outage or a deleted object.");
}
