using Kv.Actors.Model;

namespace Kv.Actors.Lease;

/// <summary>Limits revocations: the number that is unanswered, and the number proposed in a second.</summary>
/// <remarks>A token bucket that refills at the rate and holds a tenth of a second's worth of tokens, so a lease that expires alone never waits.</remarks>
internal sealed class RevokeRateLimiter
{
    private const long Second = 1_000_000_000;

    private readonly LessorLimits _limits;
    private readonly double _full;
    private double _tokens;
    private MonotonicTime _filled;

    /// <param name="now">The time; the bucket starts full.</param>
    public RevokeRateLimiter(LessorLimits limits, MonotonicTime now)
    {
        ArgumentNullException.ThrowIfNull(limits);
        _limits = limits;
        _full = Math.Max(1, limits.RevokesPerSecond / 10.0);
        _tokens = _full;
        _filled = now;
    }

    /// <summary>Number of revocations proposed and not yet answered.</summary>
    public int Outstanding { get; private set; }

    /// <summary>Returns how many revocations may be proposed at <paramref name="now"/>; 0 means none for the moment.</summary>
    public int Allowed(MonotonicTime now)
    {
        if (now > _filled)
        {
            _tokens = Math.Min(_full, _tokens + ((double)(now.Nanoseconds - _filled.Nanoseconds) * _limits.RevokesPerSecond / Second));
            _filled = now;
        }

        return (int)Math.Min(Math.Min(_limits.RevokeBatch, _limits.MaxOutstandingRevokes - Outstanding), Math.Floor(_tokens));
    }

    /// <summary>Records that revocations were proposed.</summary>
    public void Proposed(int count)
    {
        Outstanding += count;
        _tokens -= count;
    }

    /// <summary>Records that revocations were answered, successfully or not.</summary>
    public void Answered(int count) => Outstanding -= count;

    /// <summary>
    /// The time to call <see cref="Allowed"/> again after it returned 0 because it ran out of tokens; <see cref="MonotonicTime.Never"/> if it is waiting for
    /// responses.
    /// </summary>
    public MonotonicTime RetryAt(MonotonicTime now) =>
        Outstanding >= _limits.MaxOutstandingRevokes
            ? MonotonicTime.Never
            : now.Plus(TimeSpan.FromSeconds((1 - Math.Min(_tokens, 1)) / _limits.RevokesPerSecond));
}
