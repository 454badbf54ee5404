namespace Kv.Gateway.Http2;

/// <summary>Limits of an HTTP/2 connection.</summary>
/// <param name="MaxStreams">Requests that a client may have open at a time.</param>
/// <param name="PingMinTime">Shortest time between two pings of a client with requests under way: see <see cref="PingLimit"/>.</param>
/// <param name="KeepAliveInterval">Idle time after which the client is pinged; infinite for never.</param>
/// <param name="KeepAliveTimeout">How long to wait for any data after that ping before closing the connection; infinite for no limit.</param>
/// <param name="Memory">Accounts for the memory that all connections hold for slow clients.</param>
internal sealed record Http2ConnectionLimits(
    uint MaxStreams, TimeSpan PingMinTime, TimeSpan KeepAliveInterval, TimeSpan KeepAliveTimeout, ResponseMemory Memory)
{
    /// <summary>Queues a flush on the calling non-pool thread, after its current work; returns false if that thread has no queue.</summary>
    public Predicate<IThreadPoolWorkItem>? TryQueueHere { get; init; }

    /// <summary>Whether other requests are queueing up, so that long responses should leave the processors to them.</summary>
    public Func<bool> IsServerBusy { get; init; } = static () => false;

    /// <summary>Where the readers of busy connections wait for their turn.</summary>
    public ReaderQueue BusyReaders { get; init; } = ReaderQueue.OnThreadPool();

    /// <summary>The same for the connections that have called one of <see cref="Calls.GrpcServerSetup.UrgentMethods"/>.</summary>
    public ReaderQueue UrgentReaders { get; init; } = ReaderQueue.OnThreadPool();

    /// <summary>Receive windows of a stream and of the connection, in bytes.</summary>
    public const int StreamWindow = 512 * 1024, ConnectionWindow = 2 * 1024 * 1024;

    /// <summary>Initial window of a stream and of the connection, until either side changes it (RFC 9113, section 6.9.2).</summary>
    public const int DefaultWindow = 65_535;
}
