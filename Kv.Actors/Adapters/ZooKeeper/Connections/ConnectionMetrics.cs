using Kv.Actors.Metrics;

namespace Kv.Actors.Adapters.ZooKeeper.Connections;

/// <summary>The counters of all connections, for the metrics page and the four-letter words. Thread-safe.</summary>
internal sealed class ConnectionMetrics
{
    private long _minTicks = long.MaxValue, _maxTicks;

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

    public long Requests => Reads.Count + Writes.Count;

    /// <summary>The shortest, mean and longest duration of a request; zero before the first.</summary>
    public (TimeSpan Min, TimeSpan Mean, TimeSpan Max) Latency => Requests is > 0 and var count
        ? (new TimeSpan(Math.Min(_minTicks, _maxTicks)), TimeSpan.FromSeconds((Reads.Sum + Writes.Sum) / count), new TimeSpan(_maxTicks))
        : default;

    /// <summary>Records a request. Concurrent calls may overwrite each other's extreme, which costs less than a lock.</summary>
    public void Record(Histogram type, TimeSpan duration)
    {
        type.Record(duration);
        if (duration.Ticks < _minTicks)
        {
            _minTicks = duration.Ticks;
        }

        if (duration.Ticks > _maxTicks)
        {
            _maxTicks = duration.Ticks;
        }
    }
}
