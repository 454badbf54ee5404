using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Persistence.GarbageCollection;
using Kv.Persistence.Io;
using Kv.Persistence.Journal;
using Kv.Persistence.Wal;

namespace Kv.Actors.Snapshots;

/// <summary>Finds values in the write-ahead log, so that values that are not in a checkpoint yet need not stay in memory.</summary>
/// <remarks>
/// <code>
///  log       │ put a=1 │ put b=2 │ txn that failed │ put c=4 │     entries in the order in which they are applied
///  changes       a=1       b=2                         c=4         looked up in that order, each after the previous one
/// </code>
/// Only the bytes matter: a value can be read from any request in the log that contains the same key and value. Clients choose the
/// values, so they are compared with whole fields and never searched for as substrings. Marks that are set while changes are applied give the
/// approximate position of a change in the log. One thread may move values while another sets marks.
/// </remarks>
/// <param name="directory">Directory of the log.</param>
/// <param name="log">The journal's log.</param>
/// <param name="persistenceId">The persistence id of Raft's events in the journal.</param>
internal sealed class LoggedValues(string directory, WalWriter log, string persistenceId)
{
    private const int MaxSkipped = 8, MaxMarks = 1000;
    private readonly Lock _gate = new();
    private readonly List<(long Revision, WalPosition End)> _marks = [];
    private WalPosition? _firstFound;                          // by the previous move; a replay sets no marks, and must not search the whole log each time

    /// <summary>The size of the log's next file.</summary>
    public long FileBytes => log.SegmentBytes;

    /// <summary>The files in which a value was found to be damaged.</summary>
    public DamagedLogFiles DamagedFiles { get; } = new(directory, log);

    /// <summary>Records that the changes up to a revision are applied. Later changes are in the log after the previous mark.</summary>
    public void Mark(long revision)
    {
        lock (_gate)
        {
            if (_marks.Count == MaxMarks)
            {
                _marks.RemoveRange(0, MaxMarks / 2);
            }

            _marks.Add((revision, log.Next));
        }
    }

    /// <summary>Replaces the values of changes with references into the log. O(bytes of the log from the first change on).</summary>
    /// <param name="changes">Changes whose values are in memory, in revision order.</param>
    /// <param name="open">Opens a segment of the log.</param>
    /// <returns>The changes that were not found, including puts that kept the value of an older version.</returns>
    /// <exception cref="IOException">The disk fails, or returns other bytes than were written.</exception>
    public List<KeyVersion> Move(IReadOnlyList<KeyVersion> changes, Func<string, ValueFile> open)
    {
        var next = 0;
        var missing = new List<KeyVersion>();
        var sequence = 0L;
        ValueFile? file = null;
        WalPosition? firstFound = null;
        var copy = Array.Empty<byte>();
        var fields = new List<ReadOnlyMemory<byte>>();
        try
        {
            using var reader = Read(changes[0].ModRevision);
            while (next < changes.Count && reader.TryRead(out var position, out var type, out var record))
            {
                if (type != JournalRecordType.Events)
                {
                    continue;
                }

                if (copy.Length < record.Length)
                {
                    copy = LargeArrays.Allocate(record.Length + (record.Length / 8));
                }

                record.CopyTo(copy);
                fields.Clear();
                Collect(copy.AsMemory(0, record.Length), fields);
                for (var i = 1; i < fields.Count; i++)         // a value follows its key
                {
                    var value = fields[i].Span;
                    var skipped = Find(changes, next, fields[i - 1].Span, value);
                    if (skipped < 0)
                    {
                        continue;
                    }

                    for (; skipped > 0; skipped--)
                    {
                        missing.Add(changes[next++]);
                    }

                    if (file is null || position.Sequence != sequence)
                    {
                        sequence = position.Sequence;
                        file = open(WalDirectory.SegmentPath(directory, position.Sequence));
                    }

                    firstFound ??= position;
                    copy.AsSpan().Overlaps(value, out var at);
                    var offset = position.Offset + WalRecord.HeaderBytes + at;
                    changes[next].MoveValue(file.PlaceOf(offset, value.Length, Crc32C.Compute(value)));
                    next++;
                }
            }
        }
        catch (FileNotFoundException)
        {
            // A checkpoint has made that segment obsolete and contains these values. The next checkpoint moves them.
        }

        _firstFound = firstFound ?? _firstFound;
        for (; next < changes.Count; next++)
        {
            missing.Add(changes[next]);
        }

        return missing;
    }

    /// <summary>Lists the keys and values of the entries in a record of the journal.</summary>
    private void Collect(ReadOnlyMemory<byte> record, List<ReadOnlyMemory<byte>> fields)
    {
        var frames = record.Span;
        var owner = JournalFrame.ReadRecordStart(ref frames);
        if (owner != persistenceId)
        {
            return;
        }

        while (!frames.IsEmpty)
        {
            JournalFrame.Read(ref frames, out var payload);
            record.Span.Overlaps(payload, out var at);
            if (RaftWire.DecodeEvent(record.Slice(at, payload.Length)) is not RaftEvent.Appended appended)
            {
                continue;
            }

            foreach (var entry in appended.Entries)
            {
                if (entry.Type == EntryType.Normal)
                {
                    RequestFields.Collect(entry.Data, fields);
                }
            }
        }
    }

    /// <summary>Finds the next change with a given value. It skips a few changes, so that a change that is not in the log does not block the others.</summary>
    /// <returns>The number of skipped changes; -1 if none of the next changes has the value.</returns>
    private static int Find(IReadOnlyList<KeyVersion> changes, int next, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        for (var skipped = 0; skipped <= MaxSkipped && next + skipped < changes.Count; skipped++)
        {
            var change = changes[next + skipped];
            if (change.ValueLength == value.Length && key.SequenceEqual(change.Key) && change.ReadValue().Span.SequenceEqual(value))
            {
                return skipped;
            }
        }

        return -1;
    }

    /// <summary>Reads the log from a position before a change.</summary>
    private WalReader Read(long revision)
    {
        lock (_gate)
        {
            // Go back two marks: when the last mark was set, the log already had unapplied entries.
            var start = _marks.FindLastIndex(mark => mark.Revision < revision) - 1;
            if (start > 0)
            {
                _marks.RemoveRange(0, start);
            }

            var isMarkInLog = start >= 0 && _marks[0].End.Sequence >= log.FirstSequence;
            var from = isMarkInLog ? _marks[0].End : _firstFound;
            return from is { } position && position.Sequence >= log.FirstSequence ? log.Read(position) : log.ReadAll();
        }
    }
}
