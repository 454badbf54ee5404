using Kv.Actors.Consumers;
using Kv.Actors.Events;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Actors.Retention;

/// <summary>A consumer as its keys in the store describe it.</summary>
/// <param name="Next">The first revision that it has not completely handled.</param>
/// <param name="CreatedAt">The revision that created its position.</param>
/// <param name="Known">Its record of quiet revisions; null for none.</param>
internal sealed record StoredConsumer(ConsumerKeys Keys, KeyRange Range, long Next, long CreatedAt, QuietRevisions? Known)
{
    private static readonly KeyRange _allKeys = KeyRange.Prefix(ConsumerKeys.Prefix.ToArray());

    /// <summary>Whether a state may have consumers. O(log n).</summary>
    public static bool MayExistIn(MvccRoot kv) => !kv.IsPartial && kv.Count(_allKeys) > 0;

    /// <summary>Enumerates the consumers by name, without those whose position is damaged.</summary>
    public static IEnumerable<StoredConsumer> AllIn(MvccRoot kv) =>
        kv.LiveAt(_allKeys, kv.CurrentRevision).Select(version => TryRead(kv, version)).OfType<StoredConsumer>();

    /// <summary>Returns the revision of the first change that it has yet to handle; null if there is none up to a revision, or if it has a gap.</summary>
    /// <remarks>It scans the history or the keys of the range, whichever is less, and the history if there is such a change.</remarks>
    public long? FindFirstUnread(MvccRoot kv, long upTo)
    {
        var next = Known?.Skip(Next) ?? Next;
        if (next < kv.CompactRevision || next > upTo)
        {
            return null;
        }

        var history = kv.History;
        var first = history.IndexOf(next);
        var end = history.IndexOf(upTo + 1);
        if (kv.Count(Range) < end - first && kv.NewestChanges(Range, upTo + 1, ConsumerKeys.Prefix).Before < next)
        {
            return null;
        }

        for (var index = first; index < end; index++)
        {
            var key = history.KeyAt(index);
            if (Range.Contains(key) && !key.AsSpan().StartsWith(ConsumerKeys.Prefix))
            {
                return history.RevisionAt(index).Main;
            }
        }

        return null;
    }

    private static StoredConsumer? TryRead(MvccRoot kv, KeyVersion version)
    {
        if (ConsumerKeys.OfPosition(version.Key) is not { } keys)
        {
            return null;
        }

        try
        {
            var (range, position) = ConsumerPosition.Decode(EntryOf(version));
            var known = kv.Get(keys.Quiet) is { } quiet ? QuietRevisions.TryDecode(EntryOf(quiet), version.CreateRevision) : null;
            return new StoredConsumer(keys, new KeyRange(range.Start, range.End), position.Next, version.CreateRevision, known);
        }
        catch (Exception damage) when (damage is InvalidDataException or IOException)
        {
            return null;                                       // the consumer reports it
        }
    }

    private static EventStoreEntry EntryOf(KeyVersion version) => new(version.Key, version.ReadValue(), version.ModRevision, version.CreateRevision);
}
