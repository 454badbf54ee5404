namespace Kv.Persistence.Incremental;

/// <summary>The segments that one checkpoint rewrites, within the room on its disk.</summary>
/// <remarks>
/// Normally they are the runs of <see cref="SegmentPlanner.Choose"/>. When space is short, single segments that fit are added, the emptiest first, so that
/// each rewrite makes room for larger ones.
/// </remarks>
/// <param name="Chosen">The positions of the segments.</param>
/// <param name="IsShort">Whether space is short: the caller says so, or a run does not fit.</param>
/// <param name="LacksRoom">Whether there are segments to rewrite, and none fits.</param>
internal sealed record RewritePlan(IReadOnlySet<int> Chosen, bool IsShort, bool LacksRoom)
{
    /// <summary>The plan that rewrites nothing.</summary>
    public static RewritePlan None { get; } = new(new HashSet<int>(), IsShort: false, LacksRoom: false);

    /// <summary>Chooses the segments.</summary>
    /// <param name="planner">Finds the candidates.</param>
    /// <param name="segments">All segments, each with live records.</param>
    /// <param name="addedWeight">The weight of the new records. The budget grows with it, so that rewriting keeps up with any rate of writes.</param>
    /// <param name="room">The bytes that the rewritten segments may take.</param>
    /// <param name="isShort">Whether the disk is nearly full.</param>
    public static RewritePlan For(SegmentPlanner planner, List<SegmentInfo> segments, long addedWeight, long room, bool isShort)
    {
        var chosen = new HashSet<int>();
        var used = 0L;
        var runs = planner.Choose(segments, addedWeight);
        foreach (var run in runs)
        {
            var (start, count) = run.GetOffsetAndLength(segments.Count);
            var fits = TryChoose(start, count);
            isShort |= !fits;
        }

        var wasteful = isShort ? SegmentPlanner.FindWasteful(segments) : [];
        foreach (var position in wasteful)
        {
            if (used < planner.BudgetFor(addedWeight) && !chosen.Contains(position))
            {
                TryChoose(position, 1);
            }
        }

        return new RewritePlan(chosen, isShort, LacksRoom: chosen.Count == 0 && runs.Count + wasteful.Count > 0);

        bool TryChoose(int start, int count)
        {
            var weight = segments.GetRange(start, count).Sum(static segment => segment.LiveWeight);
            if (used + weight > room)
            {
                return false;
            }

            used += weight;
            chosen.UnionWith(Enumerable.Range(start, count));
            return true;
        }
    }
}
