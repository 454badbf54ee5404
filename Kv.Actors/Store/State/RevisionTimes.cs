namespace Kv.Actors.State;

/// <summary>The revision that a member had at a time.</summary>
/// <param name="Revision">The store's revision.</param>
/// <param name="At">The member's clock, in milliseconds since 1970.</param>
public readonly record struct RevisionNote(long Revision, long At);

/// <summary>
/// Periodic samples (notes) of the revision and the wall clock. They show when a revision was created, and which revision was current at a given time.
/// Thread-safe.
/// </summary>
/// <remarks>
/// <code>
///  notes   100 at 12:00:00   108 at 12:00:10   108 at 12:00:20       revisions 101 to 108 were made after 12:00:00
/// </code>
/// The clock may be changed. If the notes' times are not in revision order, the longest ascending sequence that includes the newest note is used:
/// <code>
///  12:00  12:10  15:20  15:30  12:40  12:50      without 15:20 and 15:30, when the clock was wrong
/// </code></remarks>
/// <param name="most">The maximum number of notes.</param>
/// <param name="longestGap">The gap between two notes, in milliseconds, at which the time between them counts as unknown because the member was not
/// running.</param>
public sealed class RevisionTimes(int most, long longestGap)
{
    private readonly Lock _gate = new();
    private readonly List<RevisionNote> _notes = [];
    private RevisionNote[]? _agreed;

    /// <summary>All notes, the oldest first, as they were taken.</summary>
    public RevisionNote[] Notes
    {
        get
        {
            lock (_gate)
            {
                return [.. _notes];
            }
        }
    }

    /// <summary>The oldest note; null without any.</summary>
    public RevisionNote? First
    {
        get
        {
            lock (_gate)
            {
                return _notes.Count == 0 ? null : _notes[0];
            }
        }
    }

    /// <summary>The newest note; null without any.</summary>
    public RevisionNote? Last
    {
        get
        {
            lock (_gate)
            {
                return _notes.Count == 0 ? null : _notes[^1];
            }
        }
    }

    /// <summary>Adds a note. If its revision is lower than earlier ones, those above it belong to a history that was abandoned, and are dropped.</summary>
    public void Add(RevisionNote note)
    {
        lock (_gate)
        {
            while (_notes.Count > 0 && _notes[^1].Revision > note.Revision)
            {
                _notes.RemoveAt(_notes.Count - 1);
            }

            if (_notes.Count == most)
            {
                _notes.RemoveAt(0);
            }

            _notes.Add(note);
            _agreed = null;
        }
    }

    /// <summary>Finds the last note at or before a time; null if there is none.</summary>
    /// <param name="time">In milliseconds since 1970.</param>
    public RevisionNote? At(long time)
    {
        var notes = Agreed();
        var found = FirstWhere(notes, note => note.At > time) - 1;
        return found < 0 ? null : notes[found];
    }

    /// <summary>Returns the time of the last note before a revision was made; null if that was before the first note, or while no notes were taken.</summary>
    /// <param name="revision">A revision that exists.</param>
    public long? TimeOf(long revision)
    {
        var notes = Agreed();
        var after = FirstWhere(notes, note => note.Revision >= revision);
        return after == 0 || (after < notes.Length && notes[after].At - notes[after - 1].At > longestGap) ? null : notes[after - 1].At;
    }

    private static int FirstWhere(RevisionNote[] notes, Func<RevisionNote, bool> holds)
    {
        var (low, high) = (0, notes.Length);
        while (low < high)
        {
            var middle = (low + high) >>> 1;
            (low, high) = holds(notes[middle]) ? (low, middle) : (middle + 1, high);
        }

        return low;
    }

    /// <summary>Returns the notes that are used.</summary>
    internal RevisionNote[] Agreed()
    {
        lock (_gate)
        {
            return _agreed ??= LongestInOrder(_notes);
        }
    }

    /// <summary>Selects the longest sequence of notes with ascending times that includes the last note. O(n log n), by patience sorting.</summary>
    private static RevisionNote[] LongestInOrder(List<RevisionNote> notes)
    {
        var ends = new List<int>();                            // for each length found so far, the sequence that ends earliest
        var before = new int[notes.Count];
        for (var i = 0; i < notes.Count; i++)
        {
            if (notes[i].At > notes[^1].At)
            {
                continue;
            }

            var (low, high) = (0, ends.Count);
            while (low < high)
            {
                var middle = (low + high) >>> 1;
                (low, high) = notes[ends[middle]].At > notes[i].At ? (low, middle) : (middle + 1, high);
            }

            before[i] = low == 0 ? -1 : ends[low - 1];
            if (low == ends.Count)
            {
                ends.Add(i);
            }
            else
            {
                ends[low] = i;
            }
        }

        var agreed = new RevisionNote[ends.Count];
        for (var (at, note) = (ends.Count - 1, notes.Count - 1); at >= 0; at--)
        {
            agreed[at] = notes[note];
            note = before[note];
        }

        return agreed;
    }
}
