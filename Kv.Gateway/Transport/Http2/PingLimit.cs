namespace Kv.Gateway.Http2;

/// <summary>Limits how often a client may ping, by the rule of gRPC's servers.</summary>
/// <remarks>
/// A ping that follows the previous ping too soon is a strike, and more than <see cref="Allowed"/> strikes end the connection. Without an open call, pings must
/// be <see cref="IdleMinTime"/> apart. Any headers or data sent since the previous ping reset the strikes, because clients ping to measure the connection's
/// bandwidth and delay.
/// <code>
///  call open, min time 5 s     sent   0 s   1 s   2 s   6 s   7 s
///  strikes                      –     0     1     2     3: too many
/// </code>
/// Not thread-safe, and without a clock.
/// </remarks>
/// <param name="minTime">Minimum time between pings while calls are open. Zero or less means gRPC's default.</param>
internal sealed class PingLimit(TimeSpan minTime)
{
    /// <summary>Number of early pings that are tolerated.</summary>
    public const int Allowed = 2;

    private readonly TimeSpan _minTime = minTime > TimeSpan.Zero ? minTime : DefaultMinTime;
    private TimeSpan? _last;
    private int _strikes;

    /// <summary>gRPC's default for the shortest time between pings.</summary>
    public static TimeSpan DefaultMinTime { get; } = TimeSpan.FromMinutes(5);

    /// <summary>Shortest time between pings on a connection without calls.</summary>
    public static TimeSpan IdleMinTime { get; } = TimeSpan.FromHours(2);

    /// <summary>Counts a ping; true if it is one too many.</summary>
    /// <param name="now">The time on a monotonic clock.</param>
    /// <param name="hasCalls">Whether a call is under way.</param>
    /// <param name="hasSent">Whether headers or data of a call were sent since the ping before.</param>
    /// <returns>True when it was one too many.</returns>
    public bool IsTooMany(TimeSpan now, bool hasCalls, bool hasSent)
    {
        var last = _last;
        _last = now;
        if (hasSent)
        {
            _strikes = 0;
            return false;
        }

        _strikes += last + (hasCalls ? _minTime : IdleMinTime) > now ? 1 : 0;
        return _strikes > Allowed;
    }
}
