using Kv.Actors.Model;

namespace Kv.Actors.Retention;

/// <summary>Remembers the store's revision at earlier times. A sample never has a later revision than the cluster had, so no claim is cut short.</summary>
/// <remarks>Samples are thinned out as they age: a year takes a few hundred. One caller may add while others read.</remarks>
internal sealed class RevisionSamples
{
    /// <summary>The gap before a sample is at most this part of its age.</summary>
    private const int Precision = 20;

    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(200);

    private volatile List<(MonotonicTime At, long Revision)> _samples = [];        // replaced, never changed

    public int Count => _samples.Count;

    public void Add(MonotonicTime now, long revision)
    {
        if (_samples is [.., var last] && now.Since(last.At) < _interval)
        {
            return;
        }

        List<(MonotonicTime At, long Revision)> samples = [.. _samples, (now, revision)];
        for (var i = samples.Count - 2; i > 0; i--)
        {
            var next = samples[i + 1].At;
            if (next.Since(samples[i - 1].At) < now.Since(next) / Precision)
            {
                samples.RemoveAt(i);
            }
        }

        _samples = samples;
    }

    /// <summary>Returns a revision that is at least so old; 0 if none is known. It advances ten times in that period, which limits compactions.</summary>
    public long Before(TimeSpan age, MonotonicTime now)
    {
        var step = Math.Max(1, (long)age.TotalNanoseconds / 10);
        var cutoff = now.Nanoseconds - (now.Nanoseconds % step) - (long)age.TotalNanoseconds;
        return RevisionAt(cutoff);
    }

    /// <summary>Returns the newest revision that is known to be at least so old; 0 if there is none.</summary>
    public long At(TimeSpan age, MonotonicTime now) => RevisionAt(now.Nanoseconds - (long)age.TotalNanoseconds);

    /// <summary>Enumerates the revisions from the oldest, each with the time since the one before. That is zero for the first.</summary>
    public IEnumerable<(long Revision, TimeSpan Duration)> Intervals()
    {
        var samples = _samples;
        return samples.Select((sample, index) => (sample.Revision, sample.At.Since(samples[Math.Max(0, index - 1)].At)));
    }

    private long RevisionAt(long nanoseconds) => _samples.FindLast(sample => sample.At.Nanoseconds <= nanoseconds).Revision;
}
