using Kv.Actors.Model;

namespace Kv.Actors.Overload;

/// <summary>Decides from the fate of waiting requests whether a member is overloaded, and how long a request may then wait. No clock and no lock.</summary>
/// <remarks>
/// <para>
/// A long queue is no overload while its callers get their answers in time. A member is overloaded once they keep missing them, or are about to. A request
/// may then wait for half of its timeout, which leaves the other half for the work and the network. That part is halved while callers still miss answers.
/// </para>
/// <para>Only an answer ends an interval. So a stalled disk or an election, however many callers give up in it, counts as one interval.</para>
/// </remarks>
internal sealed class OverloadDetector
{
    /// <summary>An interval is bad if it has lost more than one of so many requests.</summary>
    private const int ToleratedPart = 16;

    /// <summary>A queue that follows the rate of answers must not become so short that it limits that rate.</summary>
    private const int LeastWaiting = 128;

    private const int BadIntervalsOfOverload = 3;
    private const double MostWait = 1.0 / 2, LeastWait = 1.0 / 4, WaitRecovery = 1.05;

    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(250);

    /// <summary>The time without a refusal or a bad interval after which an overload has ended.</summary>
    private static readonly TimeSpan _calm = TimeSpan.FromSeconds(2);

    private Tally _current;
    private long _lost, _all;                                  // since the first bad interval
    private MonotonicTime _intervalStart;
    private double _answersPerSecond;
    private MonotonicTime _overloadedUntil = new(long.MinValue);
    private int _badIntervals;
    private double _waitPart = MostWait;
    private TimeSpan? _patience;                               // after which callers without a timeout have left

    /// <summary>The part of the requests that were refused or missed since the first bad interval.</summary>
    public double LostShare => (double)_lost / Math.Max(1, _all);

    public bool IsOverloaded(MonotonicTime now) => now < _overloadedUntil;

    /// <summary>Whether a request has waited for as long as an overloaded member allows.</summary>
    public bool Sheds(Waiter waiter, MonotonicTime now) => waiter.AgeAt(now) > MaxWaitOf(waiter.Time, now);

    /// <summary>Whether a request behind so many others would use up half of that time. The other half is for errors of this estimate.</summary>
    public bool ShedsBehind(long waiting, in CallTime time, MonotonicTime now) =>
        waiting > LeastWaiting && waiting > _answersPerSecond * MaxWaitOf(time, now)?.TotalSeconds / 2;

    /// <summary>Counts a request that the member has refused.</summary>
    public void Refused(MonotonicTime now)
    {
        _current.Refused++;
        if (IsOverloaded(now))
        {
            _overloadedUntil = now.Plus(_calm);
        }
    }

    /// <summary>Counts a request whose caller has left, or whose deadline has passed.</summary>
    public void Missed(Waiter waiter, MonotonicTime now)
    {
        _current.Missed++;
        if (waiter.Time == CallTime.Unknown)
        {
            _current.Left++;
            _current.LeftAfter += waiter.AgeAt(now);
        }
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
        return now.Since(_intervalStart) >= _interval && EndInterval(waiting, now);
    }

    /// <returns>Null if the request may wait until its caller leaves.</returns>
    private TimeSpan? MaxWaitOf(in CallTime time, MonotonicTime now) => IsOverloaded(now) && time.MayGiveUp ? (time.Timeout ?? _patience) * _waitPart : null;

    private bool EndInterval(FairQueue waiting, MonotonicTime now)
    {
        var ended = _current;
        var length = now.Since(_intervalStart);
        var rate = ended.Answers / length.TotalSeconds;
        var isHopeless = length < 4 * _interval && IsHopeless(waiting, Math.Max(rate, _answersPerSecond), now);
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

        return IsOverloaded(now);
    }

    /// <summary>Whether the oldest request has used half of its timeout, and the queue would take a whole one. Then misses are certain.</summary>
    private static bool IsHopeless(FairQueue waiting, double answersPerSecond, MonotonicTime now) =>
        waiting.Oldest is { Time.Timeout: { } timeout } oldest && oldest.AgeAt(now) > timeout / 2 && waiting.Count > answersPerSecond * timeout.TotalSeconds;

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
    private record struct Tally(long InTime, long Missed, long Refused, long Answers, long Left, TimeSpan LeftAfter)
    {
        public readonly long Lost => Missed + Refused;

        public readonly long All => InTime + Lost;
    }
}
