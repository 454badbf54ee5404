using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Actors.Undo;

/// <summary>The keys of a store as of a revision that it has not compacted.</summary>
internal readonly record struct KeysAt(MvccRoot Root, long Revision);

/// <summary>Compares two states of the selected keys, and decides what an undo does with each key that differs in its value or lease.</summary>
/// <remarks><code>
///  then              now               action
///  1                 -                 Recreate
///  1                 2                 Revert
///  -                 2                 Delete
///  1, lease A        - or 2            Recreate or Revert, attached to A; LeaseGone if A no longer exists
///  a lock's key      -                 Released
///  anything else     2, lease B        Leased: an undo never takes a key from its lease
/// </code></remarks>
/// <param name="scope">The selected keys.</param>
/// <param name="old">The state to return to, from the store's history or from a backup.</param>
/// <param name="current">The state of the preview.</param>
/// <param name="leaseExists">Whether a lease exists now.</param>
internal sealed class UndoPlanner(UndoScope scope, KeysAt old, KeysAt current, Func<LeaseId, bool> leaseExists)
{
    /// <summary>Whether two versions have the same value and lease. Null is a missing key.</summary>
    /// <exception cref="IOException">A value cannot be read from its file.</exception>
    public static bool AreEqual(KeyVersion? one, KeyVersion? other) =>
        Equals(one, other)
        || (one is not null && other is not null && one.Lease == other.Lease && one.ValueLength == other.ValueLength
            && one.ReadValue().Span.SequenceEqual(other.ReadValue().Span));

    /// <summary>Enumerates the keys that differ, in ascending order. It takes O(selected keys) time and holds at most two values.</summary>
    /// <exception cref="OperationCanceledException"><paramref name="cancel"/> was cancelled.</exception>
    public IEnumerable<UndoStep> Steps(CancellationToken cancel)
    {
        foreach (var range in scope.Ranges)
        {
            using var olds = old.Root.LiveAt(range, old.Revision).GetEnumerator();
            using var currents = current.Root.LiveAt(range, current.Revision).GetEnumerator();
            var (hasOld, hasCurrent) = (olds.MoveNext(), currents.MoveNext());
            while (hasOld || hasCurrent)
            {
                cancel.ThrowIfCancellationRequested();
                var order = (hasOld, hasCurrent) switch
                {
                    (false, _) => 1,
                    (_, false) => -1,
                    _ => KeyComparer.Compare(olds.Current.Key.AsSpan(), currents.Current.Key),
                };
                var (then, now) = (order <= 0 ? olds.Current : null, order >= 0 ? currents.Current : null);
                if (!AreEqual(then, now))
                {
                    yield return new UndoStep(Decide(then, now), then, now);
                }

                hasOld = order <= 0 ? olds.MoveNext() : hasOld;
                hasCurrent = order >= 0 ? currents.MoveNext() : hasCurrent;
            }
        }
    }

    private UndoAction Decide(KeyVersion? then, KeyVersion? now)
    {
        if (scope.IsReserved((then ?? now)!.Key))
        {
            return UndoAction.Reserved;
        }

        if (now is { Lease.IsNone: false } && now.Lease != then?.Lease)
        {
            return UndoAction.Leased;
        }

        if (then is null)
        {
            return UndoAction.Delete;
        }

        if (!then.Lease.IsNone && !leaseExists(then.Lease))
        {
            return UndoAction.LeaseGone;
        }

        if (now is not null)
        {
            return UndoAction.Revert;
        }

        return IsContender(then) ? UndoAction.Released : UndoAction.Recreate;
    }

    /// <remarks>The registration of a service may end in its lease id too.</remarks>
    private static bool IsContender(KeyVersion version) =>
        !version.Lease.IsNone && version.Key.AsSpan().EndsWith(LockKeys.SuffixOf(version.Lease)) && !version.Key.AsSpan().StartsWith("services/"u8);
}
