using System.Diagnostics;
using System.Runtime.InteropServices;

namespace Kv.Actors.Metrics;

/// <summary>A monotonic counter. Padded to a cache line of its own, so that two hot counters do not slow each other down.</summary>
[StructLayout(LayoutKind.Sequential)]
public sealed class Counter
{
#pragma warning disable CS0169, IDE0051, CA1823 // Never read: they only keep neighbours off the counter's cache line.
    private readonly long _p0, _p1, _p2, _p3, _p4, _p5, _p6;
    private long _value;
    private readonly long _q0, _q1, _q2, _q3, _q4, _q5, _q6;
#pragma warning restore CS0169, IDE0051, CA1823
    private Func<long>? _source;

    /// <summary>The current count.</summary>
    public long Value => Volatile.Read(ref _source) is { } source ? source() : Volatile.Read(ref _value);

    /// <summary>Adds one.</summary>
    public void Add() => Interlocked.Increment(ref _value);

    /// <summary>Adds <paramref name="count"/>, which is not negative.</summary>
    public void Add(long count) => Interlocked.Add(ref _value, count);

    /// <summary>
    /// Reads the count from <paramref name="source"/> from now on, for a count that its owner already keeps. The source is called on the thread that serves the
    /// scrape.
    /// </summary>
    public void From(Func<long> source) => Volatile.Write(ref _source, source);
}

/// <summary>A value that goes up and down; set by its owner, or read from a source on each scrape.</summary>
public sealed class Gauge
{
    private double _value;
    private Func<double>? _source;

    /// <summary>The current value. An exception from the source is a bug and is not caught here.</summary>
    public double Value => Volatile.Read(ref _source) is { } source ? source() : Volatile.Read(ref _value);

    /// <summary>Sets the number; not for a gauge that has a source.</summary>
    public void Set(double value) => Volatile.Write(ref _value, value);

    /// <summary>Sets 1 or 0.</summary>
    public void Set(bool value) => Set(value ? 1 : 0);

    /// <summary>Adds <paramref name="change"/>, which may be negative. Safe from any thread.</summary>
    public void Add(double change)
    {
        var seen = Volatile.Read(ref _value);
        while (true)
        {
            var before = Interlocked.CompareExchange(ref _value, seen + change, seen);
            if (before.Equals(seen))
            {
                return;
            }

            seen = before;
        }
    }

    /// <summary>Reads the value from <paramref name="source"/> from now on. The source is called on the thread that serves the scrape.</summary>
    public void From(Func<double> source) => Volatile.Write(ref _source, source);
}

/// <summary>
/// Counts values by size: bucket i holds those up to <c>start × factor^i</c>, and the last bucket all larger values. Recording allocates nothing
/// and costs two interlocked additions.
/// </summary>
public sealed class Histogram
{
    private readonly double[] _bounds;
    private readonly long[] _counts;
    private double _sum;

    /// <summary>
    /// Buckets at <paramref name="start"/>, <paramref name="start"/> × <paramref name="factor"/>, … (<paramref name="count"/> of
    /// them), plus an overflow bucket.
    /// </summary>
    public Histogram(double start, double factor, int count)
        : this(new double[count])
    {
        var bound = start;
        for (var i = 0; i < count; i++, bound *= factor)
        {
            _bounds[i] = bound;
        }
    }

    /// <summary>Creates buckets at the ascending <paramref name="bounds"/>, plus an overflow bucket.</summary>
    public Histogram(double[] bounds)
    {
        ArgumentNullException.ThrowIfNull(bounds);
        (_bounds, _counts) = (bounds, new long[bounds.Length + 1]);
    }

    /// <summary>Upper bounds, ascending, without the last bucket's infinity.</summary>
    public ReadOnlySpan<double> Bounds => _bounds;

    /// <summary>Sum of all values.</summary>
    public double Sum => Volatile.Read(ref _sum);

    /// <summary>Number of values recorded.</summary>
    public long Count
    {
        get
        {
            long count = 0;
            for (var i = 0; i < _counts.Length; i++)
            {
                count += Volatile.Read(ref _counts[i]);
            }

            return count;
        }
    }

    /// <summary>The non-cumulative count of bucket <paramref name="index"/>. The index after the last bound is the overflow bucket.</summary>
    public long InBucket(int index) => Volatile.Read(ref _counts[index]);

    /// <summary>Records a value.</summary>
    public void Record(double value)
    {
        var bucket = 0;
        while (bucket < _bounds.Length && value > _bounds[bucket])          // most values are small: a linear search ends early
        {
            bucket++;
        }

        Interlocked.Increment(ref _counts[bucket]);
        var seen = Volatile.Read(ref _sum);
        while (true)
        {
            var before = Interlocked.CompareExchange(ref _sum, seen + value, seen);
            if (before.Equals(seen))
            {
                return;
            }

            seen = before;
        }
    }

    /// <summary>Records a duration in seconds.</summary>
    public void Record(TimeSpan duration) => Record(duration.TotalSeconds);

    /// <summary>Records the seconds since <paramref name="startTimestamp"/>, a <see cref="Stopwatch.GetTimestamp"/>.</summary>
    public void RecordSince(long startTimestamp) => Record(Stopwatch.GetElapsedTime(startTimestamp).TotalSeconds);
}
