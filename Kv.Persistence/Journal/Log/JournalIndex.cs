using Kv.Persistence.Wal;

namespace Kv.Persistence.Journal;

/// <summary>Maps persistence ids and sequence numbers to positions in the log: sparse, one entry per 64 KiB of log and id.</summary>
/// <remarks>
/// Replay seeks to the entry at or before the first number wanted and reads on from there, so a few bytes of memory per
/// 64 KiB of log are enough. Example, entries of one id after events 1..5 in small records and 6 in a far one:
/// <code>
///  (first 1, segment 1 offset 64), (first 6, segment 1 offset 70000)     replay from 4 begins at 64 and skips 1..3
/// </code>
/// Not thread-safe; the journal holds a lock around it.
/// </remarks>
public sealed class JournalIndex
{
    private const long EntryEveryBytes = 64 << 10;
    private readonly Dictionary<string, Entry> _entries = new(StringComparer.Ordinal);

    /// <summary>Adds a record of events.</summary>
    /// <param name="first">Lowest number in the record.</param>
    /// <param name="last">Highest number in it.</param>
    /// <param name="position">The position of the record. Positions only increase.</param>
    public void Add(string persistenceId, long first, long last, in WalPosition position)
    {
        var entry = Of(persistenceId);
        entry.Highest = Math.Max(entry.Highest, last);
        if (entry.Places.Count == 0
            || entry.Places[^1].Position.Sequence != position.Sequence
            || position.Offset - entry.Places[^1].Position.Offset >= EntryEveryBytes)
        {
            entry.Places.Add(new Place(first, position));
        }

        entry.LastPosition = position;
    }

    /// <summary>Records that events up to a number are deleted, and the highest number ever stored.</summary>
    /// <param name="deletedTo">Inclusive.</param>
    /// <param name="highest">Survives the deletion of all events.</param>
    /// <param name="position">The position of the deletion record, which must be kept as long as it is the newest one.</param>
    public void Delete(string persistenceId, long deletedTo, long highest, in WalPosition position)
    {
        var entry = Of(persistenceId);
        entry.Highest = Math.Max(entry.Highest, highest);
        entry.DeletedTo = Math.Max(entry.DeletedTo, deletedTo);
        entry.DeletionSequence = position.Sequence;

        // An index entry is obsolete once the next entry starts at or below the first remaining event.
        var done = 0;
        while (done + 1 < entry.Places.Count && entry.Places[done + 1].First <= entry.DeletedTo + 1)
        {
            done++;
        }

        if (entry.DeletedTo >= entry.Highest)
        {
            done = entry.Places.Count;
        }

        entry.Places.RemoveRange(0, done);
    }

    /// <summary>The highest number ever stored; 0 if none.</summary>
    public long Highest(string persistenceId) => _entries.TryGetValue(persistenceId, out var entry) ? entry.Highest : 0;

    /// <summary>The highest number deleted; 0 if none.</summary>
    public long DeletedTo(string persistenceId) => _entries.TryGetValue(persistenceId, out var entry) ? entry.DeletedTo : 0;

    /// <summary>Finds the position at which to start reading events from <paramref name="from"/> on, and the position of the last event.</summary>
    /// <returns>False if no event is left. O(log n).</returns>
    public bool TryFind(string persistenceId, long from, out WalPosition begin, out WalPosition last)
    {
        (begin, last) = (default, default);
        if (!_entries.TryGetValue(persistenceId, out var entry) || entry.Places.Count == 0)
        {
            return false;
        }

        var (low, high) = (0, entry.Places.Count);
        while (high - low > 1)
        {
            var middle = (low + high) / 2;
            if (entry.Places[middle].First <= from)
            {
                low = middle;
            }
            else
            {
                high = middle;
            }
        }

        (begin, last) = (entry.Places[low].Position, entry.LastPosition);
        return true;
    }

    /// <summary>The lowest segment with an event that is not deleted; <paramref name="current"/> if there is none.</summary>
    public long NeededFrom(long current)
    {
        foreach (var entry in _entries.Values)
        {
            if (entry.Places.Count > 0)
            {
                current = Math.Min(current, entry.Places[0].Position.Sequence);
            }
        }

        return current;
    }

    /// <summary>
    /// Lists the ids whose newest deletion record is below <paramref name="sequence"/> and must be written again before that
    /// segment is removed. Sorted.
    /// </summary>
    public IReadOnlyList<(string PersistenceId, long DeletedTo, long Highest)> DeletionsBelow(long sequence)
    {
        var found = new List<(string, long, long)>();
        foreach (var (id, entry) in _entries)
        {
            if (entry.DeletedTo > 0 && entry.DeletionSequence < sequence)
            {
                found.Add((id, entry.DeletedTo, entry.Highest));
            }
        }

        found.Sort((a, b) => string.CompareOrdinal(a.Item1, b.Item1));
        return found;
    }

    private Entry Of(string persistenceId)
    {
        if (!_entries.TryGetValue(persistenceId, out var entry))
        {
            _entries.Add(persistenceId, entry = new Entry());
        }

        return entry;
    }

    private sealed class Entry
    {
        public long Highest;
        public long DeletedTo;
        public long DeletionSequence;
        public WalPosition LastPosition;
        public readonly List<Place> Places = [];
    }

    private readonly record struct Place(long First, WalPosition Position);
}
