using System.Runtime.InteropServices;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Persistence.Incremental;

namespace Kv.Actors.Snapshots;

/// <summary>The segments that hold the records of one root of a store. The next checkpoint writes the difference from it. Immutable.</summary>
/// <param name="Segments">In revision order. Their live records are exactly those that the root stores.</param>
/// <param name="Last">The records up to this revision have been saved.</param>
/// <param name="RemovalCount">The root's position in its <see cref="RemovalLog"/>.</param>
internal sealed record SavedSegments(IReadOnlyList<SegmentInfo> Segments, Revision Last, long RemovalCount)
{
    /// <summary>Many removals are read in steps, because a copy of all would take more than half as much memory as the versions did.</summary>
    private const int MaxSteps = 8;

    /// <summary>The start of a checkpoint that writes all records.</summary>
    public static SavedSegments None { get; } = new([], default, 0);

    /// <summary>Size of the live records, as <see cref="MvccStats.RecordBytes"/> counts it.</summary>
    public long LiveWeight { get; } = Segments.Sum(static segment => segment.LiveWeight);

    /// <summary>Names of the segments from which the store reads values. The values of the other segments are in memory, or in older files.</summary>
    public IReadOnlySet<string> InUse { get; init; } = new HashSet<string>();

    /// <summary>Whether segments were left for the next checkpoint to rewrite.</summary>
    public bool HasRewritesLeft { get; init; }

    /// <summary>Whether rewrites were put off because the disk has no room for them.</summary>
    public bool LacksRoom { get; init; }

    /// <summary>Whether the disk was nearly full, so that even a little space is worth a checkpoint.</summary>
    public bool IsShort { get; init; }

    /// <summary>Converts a segment's revision.</summary>
    public static Revision RevisionOf(RecordId id) => new(id.Main, id.Sub);

    /// <summary>Marks the records dead that were removed up to a later root, and drops the segments without live records. O(removals + segments).</summary>
    /// <returns>Null if the store no longer knows all removals.</returns>
    public List<SegmentInfo>? WithoutRemoved(MvccRoot root)
    {
        if (root.RemovalCount < RemovalCount)
        {
            return null;
        }

        var recordsWithRemoved = root.Stats.Records + (root.RemovalCount - RemovalCount);
        var step = Math.Max(MvccStore.MinRetainedRemovals, (recordsWithRemoved / MaxSteps) + 1);
        var removed = new List<RemovedRecord>();
        List<SegmentInfo> left = [.. Segments];
        for (var from = RemovalCount; from < root.RemovalCount; from += step)
        {
            removed.Clear();
            if (!root.Removals.TryRead(from, Math.Min(from + step, root.RemovalCount), removed))
            {
                return null;
            }

            left = Without(left, removed);
        }

        return left;
    }

    private List<SegmentInfo> Without(List<SegmentInfo> segments, List<RemovedRecord> removed)
    {
        removed.RemoveAll(record => record.Revision > Last);   // added and removed since, so no segment has them
        removed.Sort(static (a, b) => a.Revision.CompareTo(b.Revision));
        var left = new List<SegmentInfo>(segments.Count);
        var dead = new List<RecordId>();
        var next = 0;
        foreach (var segment in segments)
        {
            var weight = 0L;
            dead.Clear();
            for (; next < removed.Count && removed[next].Revision <= RevisionOf(segment.Last); next++)
            {
                dead.Add(new RecordId(removed[next].Main, removed[next].Sub));
                weight += removed[next].Bytes;
            }

            if (dead.Count < segment.LiveRecords)
            {
                left.Add(dead.Count == 0 ? segment : segment with { Dead = segment.Dead.With(CollectionsMarshal.AsSpan(dead), weight) });
            }
        }

        return left;
    }
}
