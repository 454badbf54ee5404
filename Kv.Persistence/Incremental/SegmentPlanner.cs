namespace Kv.Persistence.Incremental;

/// <summary>Decides which segments a checkpoint rewrites, and where it splits records into segments.</summary>
/// <remarks>
/// <code>
///  segments   [ full ][ sparse ][ small ][ full ][ small ][ small ][ full ]
///  rewritten          └────────────────┘                                       a run with a sparse segment, or with eight small ones
/// </code>
/// A segment is sparse once half of it is dead, so a rewrite copies no more than it frees, and the files take at most twice the store's size. A segment is
/// small below an eighth of the target size. Only neighbours are merged, so that the segments stay in revision order.
/// </remarks>
/// <param name="segmentBytes">The target size of a segment.</param>
internal sealed class SegmentPlanner(long segmentBytes)
{
    private const int SmallPart = 8, MaxSmallInRun = 8, FreedPart = 8, LeastIndexBytes = 1 << 20;

    /// <summary>The size below which a segment is small, and space is not worth a checkpoint of its own.</summary>
    public long SmallBytes => Math.Max(1, segmentBytes / SmallPart);

    /// <summary>The size of its index at which a segment ends early. An index is in memory twice while its segment is written.</summary>
    public long IndexBytes => Math.Max(LeastIndexBytes, segmentBytes / 5);

    /// <summary>Returns the weight at which each segment ends, so that records of a total weight are split evenly.</summary>
    public long SplitWeight(long total)
    {
        var segments = Math.Max(1, (total + (segmentBytes / 2)) / segmentBytes);
        return (total / segments) + 1;
    }

    /// <summary>Finds the segments that are worth a rewrite when space is short: an eighth or more is dead.</summary>
    /// <returns>Their positions, those with the largest dead part first.</returns>
    public static List<int> FindWasteful(IReadOnlyList<SegmentInfo> segments) =>
    [
        .. Enumerable.Range(0, segments.Count).Where(i => segments[i].Dead.Weight * FreedPart >= segments[i].Weight)
            .OrderBy(i => (double)segments[i].LiveWeight / segments[i].Weight),
    ];

    /// <summary>Returns the live weight after which a checkpoint with some weight of new records rewrites no further segment.</summary>
    public long BudgetFor(long addedWeight) => Math.Max(addedWeight, segmentBytes);

    /// <summary>Finds the runs of segments to rewrite.</summary>
    /// <param name="segments">All segments, each with live records.</param>
    /// <param name="budget">No further segment is added once the live weight has reached this. It counts as at least the target size of a segment.</param>
    public List<Range> Choose(IReadOnlyList<SegmentInfo> segments, long budget)
    {
        var runs = new List<Range>();
        var left = BudgetFor(budget);
        for (var start = 0; start < segments.Count && left > 0; start++)
        {
            var end = start;
            var hasSparse = false;
            for (; end < segments.Count && (IsSparse(segments[end]) || segments[end].LiveWeight < SmallBytes); end++)
            {
                hasSparse |= IsSparse(segments[end]);
            }

            if (hasSparse || end - start >= MaxSmallInRun)
            {
                var taken = start;
                for (; taken < end && left > 0; taken++)
                {
                    left -= segments[taken].LiveWeight;
                }

                runs.Add(start..taken);
            }

            start = end;                                       // that segment is neither sparse nor small
        }

        return runs;
    }

    private static bool IsSparse(SegmentInfo segment) => segment.Dead.Weight >= segment.LiveWeight;
}
