using Kv.Actors.Adapters.ZooKeeper;
using Kv.Actors.Adapters.ZooKeeper.Connections;
using Kv.Actors.Metrics;
using static Kv.Gateway.ZooKeeper.Words.ReportText;

namespace Kv.Gateway.ZooKeeper.Words;

/// <summary>The figures that <c>srvr</c> shows and <c>srst</c> resets. A reset leaves the counters of the metrics page as they are. Thread-safe.</summary>
internal sealed class ServerStatistics(ZooKeeperAdapter adapter, MemberRole role)
{
    private volatile Totals _atReset = new(0, 0, 0, 0);

    public long Received => SinceReset().Received;

    public long Sent => SinceReset().Sent;

    public Extremes ProposalBytes => adapter.Services.Store.Node.Metrics.ProposalBytes;

    private ConnectionMetrics Metrics => adapter.Services.Metrics;

    /// <summary>Formats the mean time to a reply, in milliseconds.</summary>
    public string MeanLatency()
    {
        var totals = SinceReset();
        return MeanMilliseconds(totals.Seconds, totals.Replies);
    }

    public IEnumerable<string> Lines()
    {
        var connections = adapter.Services.Dispatcher.Connections();
        var tree = adapter.Tree;
        var mode = role.Mode;
        yield return Line($"Latency min/avg/max: {Milliseconds(Metrics.LatencyTicks.Min)}/{MeanLatency()}/{Milliseconds(Metrics.LatencyTicks.Max)}");
        yield return Line($"Received: {Received}");
        yield return Line($"Sent: {Sent}");
        yield return Line($"Connections: {connections.Length}");
        yield return Line($"Outstanding: {connections.Sum(static connection => connection.Outstanding)}");
        yield return Line($"Zxid: 0x{tree.Zxid:x}");
        yield return Line($"Mode: {mode}");
        yield return Line($"Node count: {tree.NodeCount}");
        if (mode == MemberRole.Leader)
        {
            yield return Line($"Proposal sizes last/min/max: {ProposalBytes.Last}/{ProposalBytes.Min}/{ProposalBytes.Max}");
        }
    }

    /// <summary>Resets the figures, and returns the reply to <c>srst</c>.</summary>
    public string Reset()
    {
        _atReset = SinceStart();
        Metrics.LatencyTicks.Reset();
        Metrics.ReplySizes.Reset();
        ProposalBytes.Reset();
        return "Server stats reset.\n";
    }

    private Totals SinceStart()
    {
        var replies = Metrics.Reads.Count + Metrics.Writes.Count;
        return new Totals(Metrics.Received.Value, replies + Metrics.Notifications.Value, replies, Metrics.Reads.Sum + Metrics.Writes.Sum);
    }

    private Totals SinceReset()
    {
        var before = _atReset;                                 // read first, so that a concurrent reset cannot make a figure negative
        var now = SinceStart();
        return new Totals(now.Received - before.Received, now.Sent - before.Sent, now.Replies - before.Replies, now.Seconds - before.Seconds);
    }

    private sealed record Totals(long Received, long Sent, long Replies, double Seconds);
}
