using Kv.Actors.Metrics;
using Kv.Actors.Model;
using Kv.Actors.ZooKeeperTree.Wire;

namespace Kv.Actors.Adapters.ZooKeeper.Connections;

/// <summary>The traffic of one connection. Each value has one writer; a reader may see values of two consecutive requests.</summary>
internal sealed class ConnectionStatistics
{
    private long _replies;
    private long _totalTicks;

    /// <summary>The number of frames received.</summary>
    public long Received { get; set; }

    public long Notifications { get; set; }

    /// <summary>The number of replies and notifications.</summary>
    public long Sent => _replies + Notifications;

    public bool HasReplied => _replies > 0;

    /// <summary>The type of the last answered request; null for the connect request.</summary>
    public OpCode? LastType { get; private set; }

    /// <summary>The last xid that was not a reserved one, such as a ping's; -1 if there was none.</summary>
    public int LastXid { get; private set; } = -1;

    /// <summary>The last zxid that a reply had; -1 if there was none.</summary>
    public long LastZxid { get; private set; } = -1;

    public MonotonicTime LastReply { get; private set; }

    public Extremes LatencyTicks { get; } = new();

    public long MeanLatencyTicks => _totalTicks / Math.Max(1, _replies);

    public void RecordReply(OpCode? type, int xid, long zxid, MonotonicTime now, TimeSpan took)
    {
        LastType = type;
        LastXid = xid < 0 ? LastXid : xid;
        LastZxid = zxid <= 0 ? LastZxid : zxid;
        LastReply = now;
        LatencyTicks.Record(took.Ticks);
        _totalTicks += took.Ticks;
        _replies++;
    }
}
