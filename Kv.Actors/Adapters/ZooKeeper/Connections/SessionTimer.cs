using Kv.Actors.Model;

namespace Kv.Actors.Adapters.ZooKeeper.Connections;

/// <summary>Decides when a connection's session is renewed, when the member may send to its client, and when it gives the connection up. Thread-safe.</summary>
/// <remarks>
/// A client considers itself disconnected after two thirds of its timeout without a message, and must do so before its session can expire. The session
/// lasts a whole timeout from the moment at which a confirmed renewal was sent. So messages are sent only during the first third:
/// <code>
///  renewal sent      1/3            1/2                                     timeout
///  |─── may send ────|─── holds ────|── closes, if a renewal is overdue ────| may expire
/// </code></remarks>
/// <param name="renewed">A time at or before the start of the lease's TTL; null if none is known.</param>
internal sealed class SessionTimer(TimeSpan timeout, MonotonicTime? renewed)
{
    /// <summary>Added to the lease's TTL: the time by which a renewal may follow the client's last request, and in which the connection may end.</summary>
    public const int MarginMilliseconds = 700;

    private static readonly TimeSpan _longestInterval = TimeSpan.FromMilliseconds(500);

    private readonly Lock _gate = new();
    private readonly TimeSpan _interval = timeout / 6 < _longestInterval ? timeout / 6 : _longestInterval;
    private MonotonicTime? _renewed = renewed;
    private MonotonicTime? _renewingSince;
    private bool _hasTraffic;                                  // since the last renewal was sent

    public bool MaySend(MonotonicTime now)
    {
        lock (_gate)
        {
            return _renewed is { } at && now.Since(at) <= timeout / 3;
        }
    }

    /// <summary>Returns true if the caller must now request a renewal, and keep requesting it until <see cref="OnRenewed"/>.</summary>
    /// <param name="isTraffic">Whether the client has just been active.</param>
    public bool BeginRenewal(MonotonicTime now, bool isTraffic)
    {
        lock (_gate)
        {
            _hasTraffic |= isTraffic;
            if (!_hasTraffic || _renewingSince is not null || (_renewed is { } at && now.Since(at) < _interval))
            {
                return false;
            }

            (_renewingSince, _hasTraffic) = (now, false);
            return true;
        }
    }

    /// <summary>Records that the leader has confirmed a renewal.</summary>
    /// <param name="sent">The time at which it was sent.</param>
    public void OnRenewed(MonotonicTime sent)
    {
        lock (_gate)
        {
            (_renewed, _renewingSince) = (sent, null);
        }
    }

    /// <summary>Whether the member cannot renew the session, so that the client should try another member while it still has time.</summary>
    public bool IsOverdue(MonotonicTime now)
    {
        lock (_gate)
        {
            return _renewingSince is { } since && now.Since(since) >= timeout / 6 && now.Since(_renewed ?? since) >= timeout / 2;
        }
    }
}
