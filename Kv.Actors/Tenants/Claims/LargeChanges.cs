using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Actors.Tenants.Claims;

/// <summary>Finds a large delete or overwrite in the history, which an operator may want to undo. Not thread-safe.</summary>
/// <remarks>
/// It reads the history itself, so the protocol, the number of requests, a restart and a new leader make no difference.
/// <code>
///  a large delete       the number of live keys falls by many
///  a large overwrite    many keys get their present value, at more than twice the rate that each of the last five minutes had
///  many                 as many as take a hundredth of the limit, but from 10 to 10,000
/// </code>
/// Writes to the same keys, a queue, and steady updates of many keys are neither. The times of changes before this member's start are unknown, so many
/// overwrites among those count as large.
/// </remarks>
internal sealed class LargeChanges
{
    private const long BytesPerKey = 152, LimitPart = 100, FewestKeys = 10, MostKeys = 10_000;

    /// <summary>The least part of all changes that the deletions, or the overwrites, must be while they go on.</summary>
    private const double DeletionDensity = 1.0 / 64, OverwriteDensity = 1.0 / 8;

    private const int RecentMinutes = 5;

    private (long Compacted, long Settled, long Deletions)? _scanned;
    private long? _first;

    /// <summary>The times of revisions. The owner adds to them regularly.</summary>
    public RevisionSamples Samples { get; } = new();

    /// <summary>Returns the revision at which the oldest one begins; null for none.</summary>
    /// <remarks>It scans the history, but only again after a compaction, after many deletions, or after half a minute with writes.</remarks>
    public long? FindFirst(MvccRoot keys, long limitBytes, MonotonicTime now)
    {
        var many = Math.Clamp(limitBytes / LimitPart / BytesPerKey, FewestKeys, MostKeys);
        var settled = Samples.Before(TimeSpan.FromMinutes(RecentMinutes), now);
        var deletions = keys.Stats.DeletionBytes / KeyMemory.DeletionBytes / (many / 2);
        var state = (keys.CompactRevision, settled, deletions);
        if (state != _scanned)
        {
            var overwrite = FindOverwrite(keys, many, settled, now);
            var delete = FindDelete(keys, many);
            _first = overwrite is null || delete < overwrite ? delete : overwrite;
            _scanned = state;
        }

        return _first;
    }

    private static long? FindDelete(MvccRoot keys, long many)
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
            if (run.Keys >= many)
            {
                return history.RevisionAt(run.Start).Main;
            }
        }

        return null;
    }

    /// <summary>Whether a change has replaced a value with the key's present one.</summary>
    private static bool IsLastOverwrite(MvccRoot keys, int index)
    {
        var history = keys.History;
        return !history.CreatesOrDeletes(index) && !history.IsPacked(index) && keys.Get(history.KeyAt(index))?.Revision == history.RevisionAt(index);
    }

    /// <param name="settled">A run that begins after this revision cannot be told from steady writes yet.</param>
    private long? FindOverwrite(MvccRoot keys, long many, long settled, MonotonicTime now)
    {
        var history = keys.History;
        var steadyPerMinute = Enumerable.Range(0, RecentMinutes).Min(age => CountOverwrites(keys, age, now));
        var index = history.IndexOf(keys.CompactRevision + 1);
        var run = default(Run);
        foreach (var (revision, duration) in Samples.Intervals())
        {
            var end = history.IndexOf(revision + 1);
            var steadyDensity = steadyPerMinute * duration.TotalMinutes / Math.Max(1, end - index);
            var density = Math.Max(OverwriteDensity, 2 * steadyDensity);
            for (; index < end; index++)
            {
                run.Add(index, IsLastOverwrite(keys, index) ? 1 : 0, density);
                if (run.Keys >= many)
                {
                    var start = history.RevisionAt(run.Start).Main;
                    return start <= settled ? start : null;
                }
            }
        }

        return null;
    }

    /// <summary>Counts the last overwrites within one minute, which ended so many minutes ago.</summary>
    private int CountOverwrites(MvccRoot keys, int age, MonotonicTime now)
    {
        var first = keys.History.IndexOf(Samples.At(TimeSpan.FromMinutes(age + 1), now) + 1);
        var end = keys.History.IndexOf(Samples.At(TimeSpan.FromMinutes(age), now) + 1);
        return Enumerable.Range(first, Math.Max(0, end - first)).Count(index => IsLastOverwrite(keys, index));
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
