using Kv.Actors.Metrics;

namespace Kv.Actors.Adapters.ZooKeeper.Connections;

/// <summary>The counters of all connections, for the metrics page and the four-letter words. Thread-safe.</summary>
internal sealed class ConnectionMetrics
{
    public ConnectionMetrics(MetricsRegistry registry)
    {
        var durations = registry.Histograms(
            "kvactors_zookeeper_request_duration_seconds", "Time from receiving a ZooKeeper request to its reply.", 0.0001, 2, 17, "type");
        (Reads, Writes) = (durations.With("read"), durations.With("write"));
        Notifications = registry.Counter("kvactors_zookeeper_notifications_total", "Watch notifications sent to ZooKeeper clients.");
        Dropped = registry.Counter(
            "kvactors_zookeeper_dropped_connections_total", "ZooKeeper connections that this member has closed or refused because of a fault or a limit.");
        Connections = registry.Gauge("kvactors_zookeeper_connections", "ZooKeeper clients connected to this member.");
        Watches = registry.Gauge("kvactors_zookeeper_watches", "Watches of the ZooKeeper clients on this member.");
        Sessions = registry.Gauge("kvactors_zookeeper_sessions", "ZooKeeper sessions in the cluster.");
        Nodes = registry.Gauge("kvactors_zookeeper_nodes", "Nodes in ZooKeeper's tree.");
    }

    public Gauge Connections { get; }

    public Gauge Watches { get; }

    public Gauge Sessions { get; }

    public Gauge Nodes { get; }

    /// <summary>Durations of the requests that this member answers without the log, including pings.</summary>
    public Histogram Reads { get; }

    public Histogram Writes { get; }

    public Counter Notifications { get; }

    public Counter Dropped { get; }

    // Only the four-letter words show the rest.
    public Counter Connects { get; } = new();

    public Counter FailedLogins { get; } = new();

    /// <summary>Requests, including connect requests and pings.</summary>
    public Counter Received { get; } = new();

    public Counter ReceivedBytes { get; } = new();

    public Counter ReplyBytes { get; } = new();

    public Counter NotificationBytes { get; } = new();

    public Gauge PendingSyncs { get; } = new();

    public Extremes LatencyTicks { get; } = new();

    /// <summary>Sizes of replies, without their length fields.</summary>
    public Extremes ReplySizes { get; } = new();

    public void RecordRequest(int frameBytes)
    {
        Received.Add();
        ReceivedBytes.Add(sizeof(int) + frameBytes);
    }

    public void RecordReply(bool isWrite, TimeSpan duration, int frameBytes)
    {
        var durations = isWrite ? Writes : Reads;
        durations.Record(duration);
        LatencyTicks.Record(duration.Ticks);
        ReplySizes.Record(frameBytes);
        ReplyBytes.Add(sizeof(int) + frameBytes);
    }
}
