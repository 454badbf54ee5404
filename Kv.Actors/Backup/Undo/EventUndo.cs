using System.Text;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Actors.Undo;

/// <summary>Refuses an undo that would make projections and queries repeat, reorder or miss events.</summary>
/// <remarks>An event's offset is the revision of its keys, which an undo cannot bring back.</remarks>
internal static class EventUndo
{
    private static readonly KeyRange _all = Prefix("akka/");
    private static readonly KeyRange _events = Prefix(PersistenceKeys.Events);
    private static readonly KeyRange _order = Prefix(PersistenceKeys.Order);
    private static readonly KeyRange _tags = Prefix(PersistenceKeys.Tags);
    private static readonly KeyRange _projections = Prefix(PersistenceKeys.Projections);
    private static readonly KeyRange _models = Prefix(PersistenceKeys.ReadModels);

    /// <summary>Whether a key is the head of an index of all events. Without it, the next query builds the index again.</summary>
    public static bool IsIndexHead(byte[] key) => _events.Contains(key) && key.AsSpan().EndsWith("/%order"u8);

    /// <summary>Returns null if the undo may proceed. It enumerates the steps only if the scope names Akka's keys.</summary>
    /// <param name="to">The revision to return to.</param>
    public static UndoError? Check(UndoScope scope, IEnumerable<UndoStep> steps, MvccRoot current, long to)
    {
        if (!scope.Names(_all))
        {
            return null;
        }

        var hasProjection = current.Find(_projections, static found => !found.Key.AsSpan().EndsWith("/%epoch"u8)) is not null;
        var hasOffsets = hasProjection || current.Count(_order) > 0;
        var isSafe = !steps.Any(step => step.IsWrite && AffectsOffsets(step, hasOffsets)) && !Reorders(steps, current, to);
        return isSafe ? null : new UndoError(
            UndoErrorKind.Invalid,
            "an undo cannot keep the order and the offsets of these events, so projections and queries would be wrong; nothing was changed. "
                + "Restore the cluster, or see \"Events of persistent actors\" in docs/operating/undo.md");
    }

    private static bool AffectsOffsets(UndoStep step, bool hasOffsets) => step.Key switch
    {
        var key when _events.Contains(key) => hasOffsets,
        var key when _tags.Contains(key) => hasOffsets || step.Action != UndoAction.Delete,
        var key => _order.Contains(key) || _projections.Contains(key) || _models.Contains(key),
    };

    /// <summary>Whether an event would be recreated after a later event of its actor. The first recreated event of each actor shows that.</summary>
    private static bool Reorders(IEnumerable<UndoStep> steps, MvccRoot current, long to)
    {
        KeyRange? actor = null;
        foreach (var key in steps.Where(static step => step.Action == UndoAction.Recreate && _events.Contains(step.Key)).Select(static step => step.Key))
        {
            if (actor?.Contains(key) == true)
            {
                continue;
            }

            actor = KeyRange.Prefix(key[..(Array.LastIndexOf(key, (byte)'/') + 1)]);
            if (current.Find(new KeyRange(key, actor.Value.End), later => later.CreateRevision <= to) is not null)
            {
                return true;
            }
        }

        return false;
    }

    private static KeyRange Prefix(string prefix) => KeyRange.Prefix(Encoding.UTF8.GetBytes(prefix));
}
