using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Actors.Retention;

/// <summary>The revision at which a large change begins.</summary>
/// <param name="IsCertain">False for one of the last five minutes that is not large yet, or cannot be told from steady writes yet.</param>
internal readonly record struct LargeChange(long Start, bool IsCertain);

/// <summary>Finds a large delete or overwrite in the history, which an operator may want to undo.</summary>
/// <remarks>
/// It reads the history itself, so the protocol, the number of requests, a restart and a new leader make no difference.
/// <code>
///  a large delete       the number of live keys falls by many
///  a large overwrite    many keys get their present value, at more than twice the rate that each of the last five minutes had
///  many                 a hundredth of those that fit, but from 10 to 10,000
/// </code>
/// Writes to the same keys, a queue, and steady updates of many keys are neither. The times of changes before this member's start are unknown, so many
/// overwrites among those count as large.
/// </remarks>
/// <param name="keysThatFit">The number of keys that the store has room for.</param>
internal sealed class LargeChanges(MvccRoot keys, long keysThatFit, RevisionSamples samples, MonotonicTime now)
{
    /// <summary>The memory of a usual key.</summary>
    public const long BytesPerKey = 152;

    /// <summary>Overwrites that go on for so long are steady.</summary>
    public static readonly TimeSpan SteadyPeriod = TimeSpan.FromMinutes(RecentMinutes);

    private const long LimitPart = 100, FewestKeys = 10, MostKeys = 10_000;

    /// <summary>The least part of all changes that the deletions, or the overwrites, must be while they go on.</summary>
    private const double DeletionDensity = 1.0 / 64, OverwriteDensity = 1.0 / 8;

    private const int RecentMinutes = 5;

    private readonly long _many = Math.Clamp(keysThatFit / LimitPart, FewestKeys, MostKeys);

    /// <summary>The newest revision that is five minutes old.</summary>
    private long Settled => samples.At(SteadyPeriod, now);

    /// <summary>Returns the oldest large delete; null for none. O(history).</summary>
    public LargeChange? FindDelete()
    {
        var history = keys.History;
        var run = default(Run);
        for (var index = history.IndexOf(keys.CompactRevision + 1); index < history.Count; index++)
        {
            var lostKeys = 0;
            if (history.CreatesOrDeletes(index))
            {
                lostKeys = history[index].IsTombstone ? 1 : -1;
            }

            run.Add(index, lostKeys, DeletionDensity);
            if (run.Keys >= _many)
            {
                return new LargeChange(StartOf(run), IsCertain: true);
            }
        }

        return Unfinished(run);
    }

    /// <summary>Returns the oldest large overwrite; null for none. O(history).</summary>
    public LargeChange? FindOverwrite()
    {
        var history = keys.History;
        var steadyPerMinute = Enumerable.Range(0, RecentMinutes).Min(CountOverwrites);
        var index = history.IndexOf(keys.CompactRevision + 1);
        var run = default(Run);
        foreach (var (revision, duration) in samples.Intervals().Append((keys.CurrentRevision, TimeSpan.FromSeconds(1))))
        {
            var end = history.IndexOf(revision + 1);
            var overwrites = Enumerable.Range(index, Math.Max(0, end - index)).Count(at => !history.CreatesOrDeletes(at));
            var steadyDensity = steadyPerMinute * duration.TotalMinutes / Math.Max(1, overwrites);
            var density = Math.Max(OverwriteDensity, 2 * steadyDensity);
            for (; index < end; index++)
            {
                run.Add(index, IsLastOverwrite(index) ? 1 : 0, density);
                if (run.Keys >= _many)
                {
                    return new LargeChange(StartOf(run), IsCertain: StartOf(run) <= Settled);
                }
            }
        }

        return Unfinished(run);
    }

    private long StartOf(Run run) => keys.History.RevisionAt(run.Start).Main;

    /// <summary>A compaction must not remove the beginning of a change that is made key by key, or it would never be seen to be large.</summary>
    private LargeChange? Unfinished(Run run) => run.Keys > 1 && StartOf(run) > Settled ? new LargeChange(StartOf(run), IsCertain: false) : null;

    /// <summary>Whether a change has replaced a value with the key's present one.</summary>
    private bool IsLastOverwrite(int index)
    {
        var history = keys.History;
        return !history.CreatesOrDeletes(index) && !history.IsPacked(index) && keys.Get(history.KeyAt(index))?.Revision == history.RevisionAt(index);
    }

    /// <summary>Counts the last overwrites within one minute, which ended so many minutes ago.</summary>
    private int CountOverwrites(int age)
    {
        var first = keys.History.IndexOf(samples.At(TimeSpan.FromMinutes(age + 1), now) + 1);
        var end = keys.History.IndexOf(samples.At(TimeSpan.FromMinutes(age), now) + 1);
        return Enumerable.Range(first, Math.Max(0, end - first)).Count(IsLastOverwrite);
    }

    /// <summary>A cumulative sum (CUSUM): the changes since the lost keys were last no more than their expected density.</summary>
    private struct Run
    {
        private double _excess;

        public int Start { get; private set; }

        public long Keys { get; private set; }

        public void Add(int index, int lostKeys, double density)
        {
            if (_excess == 0)
            {
                Start = index;
            }

            _excess = Math.Max(0, _excess + lostKeys - density);
            Keys = _excess == 0 ? 0 : Keys + lostKeys;
        }
    }
}
