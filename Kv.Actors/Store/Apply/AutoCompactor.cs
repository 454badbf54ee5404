using Kv.Actors.Model;

namespace Kv.Actors.Apply;

/// <summary>
/// Decides when this member compacts the store on its own, and to which revision. Its owner feeds it the time and the current
/// revision, proposes the compaction that it returns, and reports the result.
/// </summary>
/// <remarks>
/// <code>
/// periodic, keep 1h: a sample every 6 min (I/10, where I = min(period, 1h)), as many as span the period
///   0:00  sample  …  0:54  sample        nothing yet: history is younger than the period
///   1:00  compact to the sample of 0:00   then every I, to the revision of one period ago
/// revision, keep 1000: every 5 min compact to current - 1000
/// </code>
/// Only the leader should compact. On other members call <see cref="Pause"/>; samples are still taken.
/// </remarks>
internal sealed class AutoCompactor
{
    /// <summary>Interval between two compactions in revision mode.</summary>
    public static readonly TimeSpan RevisionInterval = TimeSpan.FromMinutes(5);

    private static readonly TimeSpan _longestInterval = TimeSpan.FromHours(1);

    private readonly TimeSpan _period;          // zero in revision mode
    private readonly long _keepRevisions;       // zero in periodic mode
    private readonly TimeSpan _interval;        // between two compactions
    private readonly TimeSpan _step;            // between two samples
    private readonly Queue<long> _samples = [];
    private readonly int _sampleLimit;
    private MonotonicTime _nextCheck;
    private MonotonicTime _lastCheck;
    private MonotonicTime _lastSuccess;
    private TimeSpan _wait;                     // since the last success: the whole period first, the interval afterwards
    private long _lastRevision;
    private bool _paused;

    private AutoCompactor(TimeSpan period, long keepRevisions, MonotonicTime now)
    {
        _period = period;
        _keepRevisions = keepRevisions;
        var periodicInterval = period < _longestInterval ? period : _longestInterval;
        _interval = keepRevisions > 0 ? RevisionInterval : periodicInterval;
        _step = keepRevisions > 0 ? RevisionInterval : Longer(_interval / 10, TimeSpan.FromMilliseconds(1));
        _wait = keepRevisions > 0 ? TimeSpan.Zero : period;
        _sampleLimit = keepRevisions > 0 ? 0 : checked((int)(period / _step)) + 1;
        _lastSuccess = now;
        _nextCheck = keepRevisions > 0 ? now.Plus(_step) : now;
    }

    /// <summary>Keeps the history of the last <paramref name="period"/>, which is longer than zero.</summary>
    public static AutoCompactor Periodic(TimeSpan period, MonotonicTime now)
    {
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(period, TimeSpan.Zero);
        return new AutoCompactor(period, 0, now);
    }

    /// <summary>Keeps the last <paramref name="revisions"/> revisions, at least 1.</summary>
    public static AutoCompactor Revisions(long revisions, MonotonicTime now)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(revisions, 1);
        return new AutoCompactor(TimeSpan.Zero, revisions, now);
    }

    /// <summary>The mode as log lines name it: <c>periodic</c> or <c>revision</c>.</summary>
    public string Mode => _keepRevisions > 0 ? "revision" : "periodic";

    /// <summary>The earliest time at which <see cref="Decide"/> has something to do.</summary>
    public MonotonicTime NextCheck => _nextCheck;

    /// <summary>Suspends compaction while another member leads; samples are still taken.</summary>
    public void Pause() => _paused = true;

    /// <summary>Resumes compaction: this member leads.</summary>
    public void Resume() => _paused = false;

    /// <summary>Returns the revision to compact to at <paramref name="now"/>, or null; does nothing before <see cref="NextCheck"/>.</summary>
    /// <returns>The revision to compact to, or null. Call <see cref="Succeeded"/> after the compaction. After a failure call nothing; the next check
    /// retries.</returns>
    public long? Decide(MonotonicTime now, long currentRevision)
    {
        if (now < _nextCheck)
        {
            return null;
        }

        _lastCheck = now;
        _nextCheck = now.Plus(_step);
        var target = _keepRevisions > 0 ? currentRevision - _keepRevisions : OldestSample(currentRevision);
        return _paused || target <= 0 || target == _lastRevision || now.Since(_lastSuccess) < _wait ? null : target;
    }

    /// <summary>Reports that the store is compacted to <paramref name="revision"/>, by this member or by another.</summary>
    public void Succeeded(long revision)
    {
        _lastRevision = revision;
        _lastSuccess = _lastCheck;                  // not the time of the response, so that a slow disk does not shift the schedule
        if (_period > TimeSpan.Zero)
        {
            _wait = _interval;
        }
    }

    /// <summary>
    /// Takes a sample and returns the oldest that spans the period. The first step of the loop samples "now", so after n steps
    /// there are n + 1 samples and the oldest is n steps old.
    /// </summary>
    private long OldestSample(long currentRevision)
    {
        _samples.Enqueue(currentRevision);
        if (_samples.Count > _sampleLimit)
        {
            _samples.Dequeue();
        }

        return _samples.Peek();
    }

    private static TimeSpan Longer(TimeSpan a, TimeSpan b) => a > b ? a : b;
}
