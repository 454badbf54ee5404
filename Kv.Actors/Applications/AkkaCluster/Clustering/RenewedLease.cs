using Kv.Actors.Model;

namespace Kv.Actors.Clustering;

/// <summary>Keeps a lease alive. The lease counts as expired a tenth of its TTL before the last confirmed renewal runs out.</summary>
/// <remarks>Six renewals start in each TTL, whether or not the earlier ones were answered, so a call to a lost leader delays no other.</remarks>
internal sealed class RenewedLease : IClusterLease
{
    private const int Renewals = 6;
    private readonly TimeProvider _clock;
    private readonly TimeSpan _usable;
    private readonly Func<Task<long>> _renew;
    private readonly Func<Task> _revoke;
    private readonly ITimer _timer;
    private long _renewedAt;
    private int _waiting;
    private volatile bool _isOver;

    /// <summary>Begins to renew a lease that was just granted.</summary>
    /// <param name="asked">When the lease was requested; the store starts counting later.</param>
    /// <param name="renew">Renews it once, and returns the remaining seconds: 0 if it has expired, negative if the store did not answer.</param>
    /// <param name="revoke">Ends it.</param>
    public RenewedLease(long id, TimeSpan ttl, MonotonicTime asked, Func<Task<long>> renew, Func<Task> revoke, TimeProvider clock)
    {
        (Id, _usable, _renewedAt, _renew, _revoke, _clock) = (id, ttl * 0.9, asked.Nanoseconds, renew, revoke, clock);
        _timer = clock.CreateTimer(static lease => _ = ((RenewedLease)lease!).RenewAsync(), this, ttl / Renewals, ttl / Renewals);
    }

    /// <inheritdoc/>
    public long Id { get; }

    /// <inheritdoc/>
    public bool IsHeld => !_isOver && MonotonicTime.Now(_clock).Since(new MonotonicTime(Volatile.Read(ref _renewedAt))) < _usable;

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        _isOver = true;
        await _timer.DisposeAsync().ConfigureAwait(false);
        await _revoke().ConfigureAwait(false);
    }

    private async Task RenewAsync()
    {
        if (!IsHeld)
        {
            _isOver = true;                                    // the node resumes with a new lease
            await _timer.DisposeAsync().ConfigureAwait(false);
            return;
        }

        if (Volatile.Read(ref _waiting) >= 2 * Renewals)
        {
            return;
        }

        var (asked, seconds) = (MonotonicTime.Now(_clock).Nanoseconds, -1L);
        Interlocked.Increment(ref _waiting);
        try
        {
            seconds = await _renew().ConfigureAwait(false);
        }
        finally
        {
            Interlocked.Decrement(ref _waiting);
        }

        if (seconds == 0)
        {
            _isOver = true;
        }
        else if (seconds > 0)
        {
            for (var last = Volatile.Read(ref _renewedAt); last < asked; last = Volatile.Read(ref _renewedAt))
            {
                if (Interlocked.CompareExchange(ref _renewedAt, asked, last) == last)
                {
                    break;
                }
            }
        }
    }
}
