namespace Kv.Actors.Metrics;

/// <summary>Metrics of the traffic between members, by etcd's names. Labels are members' ids in hex.</summary>
public sealed class PeerMetrics
{
    /// <summary>Registers the metrics.</summary>
    public PeerMetrics(MetricsRegistry registry)
    {
        ArgumentNullException.ThrowIfNull(registry);
        Active = registry.Gauges("etcd_network_active_peers", "The current number of active peer connections.", "Local", "Remote");
        Known = registry.Gauges("etcd_network_known_peers", "The current number of known peers.", "Local", "Remote");
        LeftOut = registry.Gauges(
            "kvactors_left_out_peers", "1 for a member whose messages are dropped because its history contradicts this member's.", "Local", "Remote");
        LineageConflicts = registry.Counter(
            "kvactors_lineage_conflicts_total", "Responses from members that have this cluster's id but data of another lineage.");
        ChecksumMismatches = registry.Counter(
            "kvactors_peer_checksum_mismatches_total", "Connections with peers that this member closed because it received damaged data.");
        Disconnected = registry.Counters("etcd_network_disconnected_peers_total", "The total number of disconnected peers.", "Local", "Remote");
        SentBytes = registry.Counters("etcd_network_peer_sent_bytes_total", "The approximate total number of bytes sent to peers.", "To");
        ReceivedBytes = registry.Counters("etcd_network_peer_received_bytes_total", "The approximate total number of bytes received from peers.", "From");
        SentFailures = registry.Counters(
            "etcd_network_peer_sent_failures_total", "The total number of messages to peers that were dropped because the send buffer was full.", "To");
        ReceivedFailures = registry.Counters("etcd_network_peer_received_failures_total", "The total number of messages from peers that were refused.", "From");
        RoundTrip = registry.Histograms("etcd_network_peer_round_trip_time_seconds", "Round-Trip-Time histogram between peers.", 0.0001, 2, 16, "To");
        Unreachable = registry.Gauge("kvactors_unreachable_systems", "Actor systems of the Akka cluster that this one cannot reach.");
        HeartbeatSendFailures = registry.Counter(
            "etcd_server_heartbeat_send_failures_total", "The total number of leader heartbeat send failures (likely overloaded from slow disk).");
        SnapshotSends = registry.Gauges("etcd_network_snapshot_send_inflights_total", "Total number of inflight snapshot sends.", "To");
        SnapshotSendSuccesses = registry.Counters("etcd_network_snapshot_send_success", "Total number of successful snapshot sends.", "To");
        SnapshotSendFailures = registry.Counters("etcd_network_snapshot_send_failures", "Total number of snapshot send failures.", "To");
        SnapshotSendDuration = registry.Histograms(
            "etcd_network_snapshot_send_total_duration_seconds", "Total latency distributions of v3 snapshot sends.", 0.1, 2, 10, "To");
        SnapshotReceives = registry.Gauges("etcd_network_snapshot_receive_inflights_total", "Total number of inflight snapshot receives.", "From");
        SnapshotReceiveSuccesses = registry.Counters("etcd_network_snapshot_receive_success", "Total number of successful snapshot receives.", "From");
        SnapshotReceiveFailures = registry.Counters("etcd_network_snapshot_receive_failures", "Total number of snapshot receive failures.", "From");
        SnapshotReceiveDuration = registry.Histograms(
            "etcd_network_snapshot_receive_total_duration_seconds", "Total latency distributions of v3 snapshot receives.", 0.1, 2, 10, "From");
    }

    /// <summary>1 while a member is connected. Labels: Local, Remote.</summary>
    public MetricFamily<Gauge> Active { get; }

    /// <summary>1 for each other member. Labels: Local, Remote.</summary>
    public MetricFamily<Gauge> Known { get; }

    /// <summary>1 for a member whose messages are dropped, as its history contradicts this member's. Labels: Local, Remote.</summary>
    public MetricFamily<Gauge> LeftOut { get; }

    /// <summary>Responses from members that have this cluster's id but data of another lineage.</summary>
    public Counter LineageConflicts { get; }

    /// <summary>Connections that were closed for damaged data. It has no label, because the sender's id may be the damaged part.</summary>
    internal Counter ChecksumMismatches { get; }

    /// <summary>Number of times that the connection to a member was lost. Labels: Local, Remote.</summary>
    public MetricFamily<Counter> Disconnected { get; }

    /// <summary>Bytes sent. Labels: To.</summary>
    public MetricFamily<Counter> SentBytes { get; }

    /// <summary>Bytes received. Labels: From.</summary>
    public MetricFamily<Counter> ReceivedBytes { get; }

    /// <summary>Outgoing messages that were dropped. Labels: To.</summary>
    public MetricFamily<Counter> SentFailures { get; }

    /// <summary>Messages refused. Labels: From.</summary>
    public MetricFamily<Counter> ReceivedFailures { get; }

    /// <summary>Round-trip time of pings. Labels: To.</summary>
    public MetricFamily<Histogram> RoundTrip { get; }

    /// <summary>Number of actor systems that cannot be reached.</summary>
    public Gauge Unreachable { get; }

    /// <summary>Number of heartbeats sent late: a tick took longer than two intervals.</summary>
    public Counter HeartbeatSendFailures { get; }

    /// <summary>Number of snapshots being sent. Labels: To.</summary>
    public MetricFamily<Gauge> SnapshotSends { get; }

    /// <summary>Number of snapshots delivered. Labels: To.</summary>
    public MetricFamily<Counter> SnapshotSendSuccesses { get; }

    /// <summary>Number of snapshots that could not be delivered. Labels: To.</summary>
    public MetricFamily<Counter> SnapshotSendFailures { get; }

    /// <summary>Seconds to send a snapshot. Labels: To.</summary>
    public MetricFamily<Histogram> SnapshotSendDuration { get; }

    /// <summary>Number of snapshots being received. Labels: From.</summary>
    public MetricFamily<Gauge> SnapshotReceives { get; }

    /// <summary>Number of snapshots received. Labels: From.</summary>
    public MetricFamily<Counter> SnapshotReceiveSuccesses { get; }

    /// <summary>Number of snapshots refused or aborted. Labels: From.</summary>
    public MetricFamily<Counter> SnapshotReceiveFailures { get; }

    /// <summary>Seconds to receive a snapshot. Labels: From.</summary>
    public MetricFamily<Histogram> SnapshotReceiveDuration { get; }
}
