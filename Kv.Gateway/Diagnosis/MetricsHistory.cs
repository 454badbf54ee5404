using Kv.Actors.Metrics;
using Kv.Gateway.Protos.Kvactorspb;

namespace Kv.Gateway.Diagnosis;

/// <summary>This member's metrics of the last hour: one sample every ten seconds, taken from existing counters. Thread-safe.</summary>
/// <param name="callsOf">Returns the number of calls of a method so far, by its path.</param>
internal sealed class MetricsHistory(ProtocolContext context, Func<string, long> callsOf)
{
    /// <summary>Samples in an hour.</summary>
    public const int Samples = 360;

    /// <summary>Fewer syncs say too little about a disk.</summary>
    private const int MinSyncs = 5;

    /// <summary>Time between two samples.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromHours(1) / Samples;

    private static readonly string[] _methods =
        ["/etcdserverpb.KV/Put", "/etcdserverpb.KV/DeleteRange", "/etcdserverpb.KV/Txn", "/etcdserverpb.KV/Range", "/etcdserverpb.KV/RangeStream"];

    private readonly Lock _gate = new();
    private readonly Sample[] _samples = [.. Enumerable.Repeat(Sample.Unknown, Samples)];
    private readonly Queue<long[]> _syncs = new();             // bucket counts of the WAL sync histogram at each recent sample
    private long _writes, _reads, _sampled;
    private int _next;
    private long[]? _medianBaseline;

    /// <summary>The p99 sync duration over the last minute, in milliseconds; null when there was no sync.</summary>
    public double? SyncP99Ms
    {
        get
        {
            lock (_gate)
            {
                return _syncs.TryPeek(out var before) ? P99(before, Counts()) : null;
            }
        }
    }

    /// <summary>The median sync duration over the last minute, or for an idle member over the last minute with syncs; null before it.</summary>
    public double? SyncMedianMs
    {
        get
        {
            lock (_gate)
            {
                var now = Counts();
                var before = _medianBaseline ?? new long[now.Length];
                return now.Sum() - before.Sum() >= MinSyncs ? Quantile(Syncs.Bounds, before, now, 0.5) * 1000 : null;
            }
        }
    }

    /// <summary>Takes a sample. The first call only records the baseline.</summary>
    public void Take()
    {
        lock (_gate)                                           // late ticks can overlap, and each must read later figures than the one before
        {
            var now = context.Clock.GetTimestamp();
            var writes = Sum(CallSamples.IsWrite) + (context.Samples?.OtherWrites.Value ?? 0);
            var reads = Sum(CallSamples.IsRead) + (context.Samples?.OtherReads.Value ?? 0);
            var syncs = Counts();
            if (_syncs.Count > 0)
            {
                var passed = context.Clock.GetElapsedTime(_sampled, now);
                for (var missed = (int)Math.Min(Samples, Math.Round(passed / Interval)); missed > 1; missed--)
                {
                    Add(Sample.Unknown);                       // the process was paused
                }

                Add(new Sample(
                    (float)((writes - _writes) / passed.TotalSeconds), (float)((reads - _reads) / passed.TotalSeconds),
                    (float)(P99(_syncs.Last(), syncs) ?? double.NaN),
                    context.Node().PublishedState.Current.Kv.Stats.SizeBytes));
            }

            (_writes, _reads, _sampled) = (writes, reads, now);
            _syncs.Enqueue(syncs);
            if (_syncs.Count > TimeSpan.FromMinutes(1) / Interval)
            {
                var oldest = _syncs.Dequeue();
                _medianBaseline = syncs.Sum() - oldest.Sum() >= MinSyncs ? oldest : _medianBaseline;
            }
        }
    }

    /// <summary>Copies the last hour's samples, oldest first.</summary>
    public HourFigures Copy()
    {
        var hour = new HourFigures();
        lock (_gate)
        {
            for (var i = 0; i < Samples; i++)
            {
                var sample = _samples[(_next + i) % Samples];
                hour.Writes.Add(sample.Writes);
                hour.Reads.Add(sample.Reads);
                hour.SyncP99Ms.Add(sample.SyncP99Ms);
                hour.DbBytes.Add(sample.DbBytes);
            }
        }

        return hour;
    }

    /// <summary>
    /// Computes a quantile of the values recorded between two snapshots of a histogram, interpolating linearly within the bucket as Prometheus does. Returns
    /// null if nothing was recorded.
    /// </summary>
    internal static double? Quantile(ReadOnlySpan<double> bounds, long[] before, long[] after, double share)
    {
        var count = 0L;
        for (var i = 0; i < after.Length; i++)
        {
            count += after[i] - before[i];
        }

        var left = count * share;
        for (var i = 0; i < after.Length; i++)
        {
            var here = after[i] - before[i];
            if (here > 0 && left <= here)
            {
                var low = i == 0 ? 0 : bounds[i - 1];
                return i == bounds.Length ? low : low + ((bounds[i] - low) * left / here);
            }

            left -= here;
        }

        return null;
    }

    private double? P99(long[] before, long[] after) => Quantile(Syncs.Bounds, before, after, 0.99) * 1000;

    private Histogram Syncs => context.Node().Metrics.WalFsyncDuration;

    private long[] Counts()
    {
        var syncs = Syncs;
        return [.. Enumerable.Range(0, syncs.Bounds.Length + 1).Select(syncs.InBucket)];
    }

    private long Sum(Func<string, bool> isCounted) => _methods.Where(isCounted).Sum(callsOf);

    private void Add(Sample sample)
    {
        _samples[_next] = sample;
        _next = (_next + 1) % Samples;
    }

    private readonly record struct Sample(float Writes, float Reads, float SyncP99Ms, double DbBytes)
    {
        public static readonly Sample Unknown = new(float.NaN, float.NaN, float.NaN, double.NaN);
    }
}
