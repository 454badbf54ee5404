using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Persistence.Io;
using Kv.Persistence.Journal;
using Kv.Persistence.Wal;

namespace Kv.Actors.Snapshots;

/// <summary>Finds values in the write-ahead log, so that those that no checkpoint has yet need not stay in memory.</summary>
/// <remarks>
/// <code>
///  log       │ put a=1 │ put b=2 │ txn that failed │ put c=4 │     entries in the order in which they are applied
///  changes       a=1       b=2                         c=4         looked for in that order, each behind the one before
/// </code>
/// Only the bytes count: wherever a request in the log has those of a key and its value, the value can be read. Clients choose
/// values, so they are compared with whole fields and never searched for. The place of a change in the log is known roughly, by marks set while changes
/// are applied. Moving is for one thread at a time, marking for another.
/// </remarks>
/// <param name="directory">Directory of the log.</param>
/// <param name="log">The log, of a journal.</param>
/// <param name="persistenceId">Of Raft's events in the journal.</param>
internal sealed class LoggedValues(string directory, WalWriter log, string persistenceId)
{
    private const int MaxSkipped = 8, MaxMarks = 1000;
    private readonly Lock _gate = new();
    private readonly List<(long Revision, WalPosition End)> _marks = [];

    /// <summary>Records that the changes up to a revision are applied: those that follow are in the log behind the mark before this one.</summary>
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

    /// <summary>Refers to the log for the values of changes that it has. O(bytes of the log from there on).</summary>
    /// <param name="changes">With values in memory, in revision order.</param>
    /// <param name="open">Opens a segment of the log.</param>
    /// <returns>Those that were not found, among them values that a put took over from an older version.</returns>
    /// <exception cref="IOException">The disk fails, or has other bytes than were written.</exception>
    public List<KeyVersion> Move(IReadOnlyList<KeyVersion> changes, Func<string, ValueFile> open)
    {
        var (next, missing, sequence, file) = (0, new List<KeyVersion>(), 0L, (ValueFile?)null);
        var (copy, fields) = (Array.Empty<byte>(), new List<ReadOnlyMemory<byte>>());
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
                    copy = new byte[Math.Max(record.Length, copy.Length * 2)];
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
                        (sequence, file) = (position.Sequence, open(WalDirectory.SegmentPath(directory, position.Sequence)));
                    }

                    copy.AsSpan().Overlaps(value, out var at);
                    changes[next++].MoveValue(new ValuePlace(file.Holder, position.Offset + WalRecord.HeaderBytes + at, value.Length, Crc32C.Compute(value)));
                }
            }
        }
        catch (FileNotFoundException)
        {
            // A checkpoint has made that segment superfluous and has these values: the next one moves them.
        }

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
        if (JournalFrame.ReadRecordStart(ref frames) != persistenceId)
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

    /// <summary>Finds the next change to a value. A few are skipped for it, as one that is nowhere must not hold up the others.</summary>
    /// <returns>How many are skipped; -1 when none of the next has it.</returns>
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

    /// <summary>Reads the log from a place before that of a change.</summary>
    private WalReader Read(long revision)
    {
        lock (_gate)
        {
            // Two marks back: when the last one was set, the log had more than was applied.
            var start = _marks.FindLastIndex(mark => mark.Revision < revision) - 1;
            if (start > 0)
            {
                _marks.RemoveRange(0, start);
            }

            return start >= 0 && _marks[0].End.Sequence >= log.FirstSequence ? log.Read(_marks[0].End) : log.ReadAll();
        }
    }
}
