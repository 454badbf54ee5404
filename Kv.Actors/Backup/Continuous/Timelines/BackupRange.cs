namespace Kv.Actors.ContinuousBackups;

/// <summary>A part of a timeline without a gap: every state from its first base to its end can be restored.</summary>
/// <remarks><code>
///  bases   B1          B2                  B3
///  log     ├──┼──┼──┼──┼──┼──┤       ├──┼──┼──┼──┤
///  ranges  └─────────────────┘             └─────┘
/// </code></remarks>
/// <param name="Bases">At least one, oldest first.</param>
/// <param name="Log">The objects to replay after the first base, in order. Neighbours may overlap, because two members may upload the same entries.</param>
internal sealed record BackupRange(IReadOnlyList<BaseObject> Bases, IReadOnlyList<LogObject> Log)
{
    /// <summary>The first state.</summary>
    public BackupPosition Start => Bases[0].Position;

    /// <summary>The last state.</summary>
    public BackupPosition End => Log is [.., var last] ? last.Last : Start;

    /// <summary>Whether an object has the entry after a position.</summary>
    public static bool Continues(LogObject log, BackupPosition position) => log.First <= position.Index + 1 && log.Last.Index > position.Index;

    /// <summary>Finds the ranges of a listing. O(objects).</summary>
    /// <param name="bases">Oldest first.</param>
    /// <param name="log">In the order of their last entries.</param>
    public static List<BackupRange> Of(IReadOnlyList<BaseObject> bases, IReadOnlyList<LogObject> log)
    {
        var ranges = new List<BackupRange>();
        var lowestFirst = new ulong[log.Count + 1];            // of the objects from this one on
        lowestFirst[^1] = ulong.MaxValue;
        for (var i = log.Count - 1; i >= 0; i--)
        {
            lowestFirst[i] = Math.Min(log[i].First, lowestFirst[i + 1]);
        }

        for (var (nextBase, nextLog) = (0, 0); nextBase < bases.Count;)
        {
            var (first, end, chain) = (nextBase, bases[nextBase].Position, new List<LogObject>());
            for (; nextLog < log.Count && lowestFirst[nextLog] <= end.Index + 1; nextLog++)
            {
                if (Continues(log[nextLog], end))
                {
                    chain.Add(log[nextLog]);
                    end = log[nextLog].Last;
                }
            }

            while (nextBase < bases.Count && bases[nextBase].Position.Index <= end.Index)
            {
                nextBase++;
            }

            ranges.Add(new BackupRange([.. bases.Skip(first).Take(nextBase - first)], chain));
        }

        return ranges;
    }
}
