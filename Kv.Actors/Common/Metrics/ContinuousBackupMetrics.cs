namespace Kv.Actors.Metrics;

/// <summary>The metrics of the continuous backup. On a member without <c>--backup-to</c>, all but the disagreeing members are 0.</summary>
internal sealed class ContinuousBackupMetrics(MetricsRegistry registry)
{
    /// <summary>The newest write that can be restored.</summary>
    public Gauge NewestWrite { get; } = registry.Gauge(
        "kvactors_continuous_backup_newest_write_timestamp_seconds", "Unix time of the newest write that can be restored; 0 while there is none.");

    /// <summary>The age of the oldest write that cannot.</summary>
    public Gauge Lag { get; } = registry.Gauge(
        "kvactors_continuous_backup_lag_seconds", "Age of the oldest write that cannot be restored from the continuous backup yet; 0 if all can.");

    /// <summary>The last write of the newest point that was read back.</summary>
    public Gauge VerifiedWrite { get; } = registry.Gauge(
        "kvactors_continuous_backup_verified_timestamp_seconds", "Unix time of the newest point that was read back and verified; 0 while there is none.");

    public Gauge VerifiedRevision { get; } = registry.Gauge(
        "kvactors_continuous_backup_verified_revision", "Revision of the newest point that was read back and verified; 0 while there is none.");

    /// <summary>Unlike the age of that write, this stays low in an idle cluster.</summary>
    public Gauge VerifiedAge { get; } = registry.Gauge(
        "kvactors_continuous_backup_verified_age_seconds", "Time since the newest verified point last had all writes; since 1970 while there is none.");

    public Gauge RetentionFailing { get; } = registry.Gauge(
        "kvactors_continuous_backup_retention_failing", "1 while this member cannot delete expired objects of the continuous backup.");

    public Gauge DisagreeingMembers { get; } = registry.Gauge(
        "kvactors_continuous_backup_disagreeing_members", "Other members whose continuous backup has another location or key than this member's.");

    /// <summary>Whether the last attempt has failed.</summary>
    public Gauge Failing { get; } = registry.Gauge(
        "kvactors_continuous_backup_failing", "1 while this member cannot list the continuous backup, upload to it, or use its newest point.");

    /// <summary>The memory of the entries that wait.</summary>
    public Gauge BufferBytes { get; } = registry.Gauge(
        "kvactors_continuous_backup_buffer_bytes", "Memory of the changes that this member keeps until they are uploaded.");

    /// <summary>Timelines of other histories.</summary>
    public Gauge UnrelatedTimelines { get; } = registry.Gauge(
        "kvactors_continuous_backup_unrelated_timelines", "Timelines with this cluster's id that are not earlier parts of its history.");

    public Counter UploadedBytes { get; } = registry.Counter(
        "kvactors_continuous_backup_uploaded_bytes_total", "Bytes that this member has uploaded to the continuous backup.");

    public Counter VerifiedBytes { get; } = registry.Counter(
        "kvactors_continuous_backup_verified_bytes_total", "Bytes that this member has downloaded from the continuous backup to verify them.");

    public Counter Repairs { get; } = registry.Counter(
        "kvactors_continuous_backup_repairs_total", "Bases that this member has uploaded because an object was missing, archived or altered.");

    public Counter Gaps { get; } = registry.Counter(
        "kvactors_continuous_backup_gaps_total", "Gaps that this member has left or found in the continuous backup, after an outage or a deleted object.");
}
