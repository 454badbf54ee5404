using Kv.Actors.Model;

namespace Kv.Actors.Overload;

/// <summary>Decides from the fate of waiting requests whether a member is overloaded, and how long a request may then wait. No clock and no lock.</summary>
/// <remarks>
/// <para>
/// A long queue is no overload while its callers get their answers in time. A member is overloaded once they keep missing them, or are about to. A request
/// may then wait for three quarters of its timeout, which leaves the rest for the work and the network. That part is halved while callers still miss answers.
/// </para>
/// <para>
/// Loud clients are refused much earlier, because a long queue survives garbage collections and so lowers the capacity. Every few seconds the queue may grow
/// again until the next refusal. Otherwise callers that only wait for their answers would be refused for ever.
/// </para>
/// <para>
/// An answer ends an interval, and a caller that leaves the queue does not. So a stalled disk or an election counts as one interval. Callers that leave before
/// their requests reach the queue also end one, because a member that is too busy to receive requests answers none.
/// </para>
/// </remarks>
internal sealed class OverloadDetector
{
    /// <summary>A queue that follows the rate of answers must not become so short that it limits that rate.</summary>
    public const int LeastWaiting = 128;

    /// <summary>An interval is bad if it has lost more than one of so many requests.</summary>
    private const int ToleratedPart = 16;

    /// <summary>The callers that must leave to end an interval. Requests that need not wait are not counted, so their share is unknown.</summary>
    private const int LeastAbandoned = 16;

    private const int BadIntervalsOfOverload = 3;
    private const double MostWait = 3.0 / 4, LeastWait = 1.0 / 4, WaitRecovery = 1.05;

    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(250);

    /// <summary>The time without a refusal or a bad interval after which an overload has ended.</summary>
    private static readonly TimeSpan _calm = TimeSpan.FromSeconds(2);

    /// <summary>The time for which the queue is kept at <see cref="ShortWait"/>.</summary>
    private static readonly TimeSpan _shortPeriod = TimeSpan.FromSeconds(10);

    private Tally _current;
    private long _lost, _all;                                  // since the first bad interval
    private MonotonicTime _intervalStart;
    private double _answersPerSecond;
    private MonotonicTime _overloadedUntil = new(long.MinValue), _shortUntil = new(long.MinValue);
    private int _badIntervals;
    private double _waitPart = MostWait;
    private TimeSpan? _patience;                               // after which callers without a timeout have left

    /// <summary>The length of the short queue. It outlasts a container's CPU throttling of up to 100 ms.</summary>
    public static TimeSpan ShortWait { get; } = TimeSpan.FromMilliseconds(150);

    /// <summary>The part of the requests that were refused or missed since the first bad interval.</summary>
    public double LostShare => (double)_lost / Math.Max(1, _all);

    /// <summary>A longer interval includes a stall or an idle time, so its rate says nothing.</summary>
    private static TimeSpan LongestInterval => 4 * _interval;

    public bool IsOverloaded(MonotonicTime now) => now < _overloadedUntil;

    /// <summary>Whether a request has waited for as long as an overloaded member allows.</summary>
    /// <remarks>Until a request is lost, the overload is only a forecast, and a burst that has arrived whole may still be completed.</remarks>
    public bool Sheds(Waiter waiter, MonotonicTime now) => _lost + _current.Lost > 0 && waiter.AgeAt(now) > MaxWaitOf(waiter.Time, now);

    /// <summary>Whether a loud client's request is refused for its age, or for the number ahead of it. A third of its time is left for errors.</summary>
    /// <remarks>Only the queue is kept short. A wait in a socket costs nothing, and lets requests be received together.</remarks>
    public bool ShedsBehind(long waiting, in CallTime time, MonotonicTime now)
    {
        if (MaxWaitOf(time, now) is not { } maxWait)
        {
            return false;
        }

        var longSeconds = maxWait.TotalSeconds * 2 / 3;
        var seconds = now < _shortUntil ? Math.Min(longSeconds, ShortWait.TotalSeconds) : longSeconds;
        return time.Age.TotalSeconds > longSeconds || waiting > Math.Max(LeastWaiting, _answersPerSecond * seconds);
    }

    /// <summary>Notes a request behind so many others. Those whose bodies wait for flow control are a queue that only their headers show.</summary>
    public void Arrived(long waiting, in CallTime time)
    {
        if (time.Timeout is { Ticks: > 0 } timeout)
        {
            _current.NeededRate = waiting / timeout.TotalSeconds;
        }
    }

    /// <summary>Counts a request that the member has refused.</summary>
    public void Refused(MonotonicTime now)
    {
        _current.Refused++;
        if (IsOverloaded(now))
        {
            _overloadedUntil = now.Plus(_calm);
            _shortUntil = now < _shortUntil ? _shortUntil : now.Plus(_shortPeriod);
        }
    }

    /// <summary>Counts a request whose caller has left, or whose deadline has passed.</summary>
    public void Missed(Waiter waiter, MonotonicTime now) => Missed(waiter.Time with { Age = waiter.AgeAt(now) });

    /// <summary>Counts a request whose caller has left before it reached the queue.</summary>
    /// <returns>Whether this has ended a bad interval of an overload.</returns>
    public bool Abandoned(in CallTime time, MonotonicTime now)
    {
        if (now.Since(_intervalStart) >= LongestInterval)
        {
            _current = default;                                // occasional ones must not add up
            _intervalStart = now;
            _badIntervals = IsOverloaded(now) ? _badIntervals : 0;
        }

        Missed(time);
        return _current.Missed >= LeastAbandoned && now.Since(_intervalStart) >= _interval && EndInterval(time, waiting: 0, now);
    }

    /// <summary>Counts a request that has run.</summary>
    /// <param name="waiting">The requests behind it.</param>
    /// <returns>Whether this has ended a bad interval of an overload.</returns>
    public bool Answered(Waiter waiter, FairQueue waiting, MonotonicTime now)
    {
        if (waiter.IsLateAt(now))
        {
            Missed(waiter, now);
        }
        else
        {
            _current.InTime++;
        }

        _current.Answers++;
        var oldest = waiting.Oldest ?? waiter;
        return now.Since(_intervalStart) >= _interval && EndInterval(oldest.Time with { Age = oldest.AgeAt(now) }, waiting.Count, now);
    }

    private void Missed(in CallTime time)
    {
        _current.Missed++;
        if (time is { MayGiveUp: true, Timeout: null })
        {
            _current.Left++;
            _current.LeftAfter += time.Age;
        }
    }

    /// <returns>Null if the request may wait until its caller leaves.</returns>
    private TimeSpan? MaxWaitOf(in CallTime time, MonotonicTime now) => IsOverloaded(now) && time.MayGiveUp ? (time.Timeout ?? _patience) * _waitPart : null;

    private bool EndInterval(in CallTime oldest, int waiting, MonotonicTime now)
    {
        var ended = _current;
        var length = now.Since(_intervalStart);
        var rate = ended.Answers / length.TotalSeconds;
        var isHopeless = length < LongestInterval && IsHopeless(oldest, waiting, Math.Max(rate, _answersPerSecond));
        var isBad = isHopeless || ended.Lost * ToleratedPart > ended.All;
        var wasOverloaded = IsOverloaded(now);
        _current = default;
        _answersPerSecond = (_answersPerSecond + rate) / 2;
        _intervalStart = now;
        if (!wasOverloaded && (!isBad || _badIntervals >= BadIntervalsOfOverload))
        {
            Reset();
        }

        _lost += ended.Lost;
        _all += ended.All;
        if (wasOverloaded)
        {
            var isStillMissing = ended.Missed * ToleratedPart > ended.Missed + ended.InTime;
            _waitPart = Math.Clamp(_waitPart * (isStillMissing ? 0.5 : WaitRecovery), LeastWait, MostWait);
        }

        if (!isBad)
        {
            return false;
        }

        LearnPatience(ended);
        _badIntervals += isHopeless ? BadIntervalsOfOverload : 1;
        if (_badIntervals >= BadIntervalsOfOverload)
        {
            _overloadedUntil = now.Plus(_calm);
        }

        return IsOverloaded(now) && _lost > 0;
    }

    /// <summary>Whether the oldest request has used half of its timeout, and the queue would take a whole one. Then misses are likely.</summary>
    private bool IsHopeless(in CallTime oldest, int waiting, double answersPerSecond)
    {
        if (oldest.Timeout is not { } timeout || oldest.Age <= timeout / 2)
        {
            return false;
        }

        return Math.Max(waiting / timeout.TotalSeconds, _current.NeededRate) > answersPerSecond;
    }

    private void Reset()
    {
        _lost = 0;
        _all = 0;
        _badIntervals = 0;
        _waitPart = MostWait;
        _patience = null;
    }

    /// <summary>Keeps the longest mean: once requests are shed, only the callers that cancel for other reasons still leave.</summary>
    private void LearnPatience(Tally ended)
    {
        if (ended.Left * ToleratedPart > ended.All)
        {
            var mean = ended.LeftAfter / ended.Left;
            _patience = _patience > mean ? _patience : mean;
        }
    }

    /// <param name="Answers">The requests that have run, in time or not.</param>
    /// <param name="Left">The missed requests without a timeout.</param>
    /// <param name="LeftAfter">The sum of their ages.</param>
    /// <param name="NeededRate">The answers per second with which the last request that has arrived would be in time.</param>
    private record struct Tally(long InTime, long Missed, long Refused, long Answers, long Left, TimeSpan LeftAfter, double NeededRate)
    {
        public readonly long Lost => Missed + Refused;

        public readonly long All => InTime + Lost;
    }
}
