namespace Kv.Gateway.Http2;

/// <summary>Bounds of an HTTP/2 connection.</summary>
/// <param name="MaxStreams">Requests that a client may have open at a time.</param>
/// <param name="PingMinTime">Shortest time between two pings of a client with requests under way: see <see cref="PingLimit"/>.</param>
/// <param name="KeepAliveInterval">Silence after which the client is pinged; infinite for never.</param>
/// <param name="KeepAliveTimeout">Wait for anything from the client after that, before the connection is given up; infinite for ever.</param>
/// <param name="Memory">Counts what all connections hold for slow clients.</param>
internal sealed record Http2ConnectionLimits(uint MaxStreams, TimeSpan PingMinTime, TimeSpan KeepAliveInterval, TimeSpan KeepAliveTimeout, ResponseMemory Memory)
{
    /// <summary>Has the calling thread, which is none of the pool's, do work after what else it has to do now; false if it cannot. Flushes are queued by it.</summary>
    public Predicate<IThreadPoolWorkItem>? TryQueueHere { get; init; }

    /// <summary>Bytes of request data that a client may send on one stream, and on all, before any is taken.</summary>
    public const int StreamWindow = 512 * 1024, ConnectionWindow = 2 * 1024 * 1024;

    /// <summary>Bytes of data that may be sent on a stream, and on all, before either side says otherwise (RFC 9113, section 6.9.2).</summary>
    public const int DefaultWindow = 65_535;
}
