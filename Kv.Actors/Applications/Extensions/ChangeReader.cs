using System.Diagnostics.Metrics;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Actors.Extensions;

/// <summary>Reads the changes of a range from the history of published states, one revision at a time.</summary>
internal static class ChangeReader
{
    /// <summary>Number of changes after which a call stops at the next revision boundary, so that other work can run.</summary>
    public const int MaxScan = 20_000;

    private static readonly Histogram<long> _lag = new Meter("Kv.Member").CreateHistogram<long>(
        "kv.member.watch.lag", "{revision}", "Revisions by which a subscription, stream or live query in a member is behind when it reads a change.");

    /// <summary>Finds the first revision from <paramref name="next"/> on that changed the range.</summary>
    /// <param name="next">The first revision wanted; may be later than the state's.</param>
    /// <returns>The update, or null; and the revision to continue from, which is past the state's revision if the state has no more changes.</returns>
    public static (KvUpdate? Found, long Next) Read(MvccRoot root, KeyRange range, long next)
    {
        if (next > root.CurrentRevision)
        {
            return (null, next);
        }

        var history = root.History;
        var index = history.IndexOf(next);
        if (!IsComplete(root, index, next))
        {
            return (new KvCompacted(next, new KvState(root)), root.CurrentRevision + 1);
        }

        for (var begun = index; index < history.Count && (index - begun < MaxScan || history[index].ModRevision == history[index - 1].ModRevision); index++)
        {
            if (range.Contains(history[index].Key))
            {
                var revision = history[index].ModRevision;
                _lag.Record(root.CurrentRevision - revision);
                return (new KvChanges(revision, Collect(root, range, index, revision)), revision + 1);
            }
        }

        return (null, index == history.Count ? root.CurrentRevision + 1 : history[index].ModRevision);
    }

    /// <summary>Whether the history holds all changes from a revision on.</summary>
    /// <remarks>
    /// The history is complete from the compact revision on. Earlier changes remain until the compaction has finished, so that a reader that keeps up misses
    /// none. After a restore, the compaction counts as finished. A reader that has seen a skipped revision has seen lost writes.
    /// </remarks>
    public static bool IsComplete(MvccRoot root, int index, long next) => root.Skipped.EndOfLoss(next) is null
        && (next >= root.CompactRevision || (next > root.FinishedCompactRevision && index > 0 && root.History[index].ModRevision == next));

    private static KvChange[] Collect(MvccRoot root, KeyRange range, int from, long revision)
    {
        var (history, changes) = (root.History, new List<KvChange>());
        for (var i = from; i < history.Count && history[i].ModRevision == revision; i++)
        {
            if (range.Contains(history[i].Key))
            {
                changes.Add(new KvChange(history[i], root.Previous(history[i])));
            }
        }

        return [.. changes];
    }
}
