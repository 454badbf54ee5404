using Kv.Persistence.Io;
using Kv.Persistence.Wal;

namespace Kv.Persistence.Journal;

/// <summary>Receives the events of a replay.</summary>
/// <param name="frame">The event without its payload.</param>
/// <param name="payload">Valid during the call.</param>
public delegate void JournalVisitor(in JournalFrame frame, ReadOnlySpan<byte> payload);

/// <summary>The journal without Akka: events of many persistence ids in one log.</summary>
/// <remarks>
/// <c>DeleteToAsync</c> records the deletion durably, and releases the segments that are no longer needed.
/// Reads and writes may come from several threads; writes of one persistence id from one at a time.
/// </remarks>
public sealed class JournalLog : IDisposable
{
    private readonly WalWriter _wal;
    private readonly JournalIndex _index;

    private JournalLog(WalWriter wal, JournalIndex index)
    {
        _wal = wal;
        _index = index;
    }

    /// <summary>The underlying log.</summary>
    public WalWriter Wal => _wal;

    /// <summary>Opens or creates the journal; reads the whole log once.</summary>
    /// <exception cref="StorageException">As <see cref="WalWriter.Open"/>; for a record of another version <see cref="ForeignDirectoryException"/>.</exception>
    public static JournalLog Open(IDisk disk, string directory, WalOptions options, IWalObserver? observer = null)
    {
        var index = new JournalIndex();
        var wal = WalWriter.Open(
            disk,
            directory,
            options with { CompleteInline = true },   // saves a thread switch for each write
            (in WalPosition position, byte type, ReadOnlySpan<byte> payload) =>
            {
                if (type is not (JournalRecordType.Events or JournalRecordType.Deletion) || payload is [not JournalFrame.Version, ..])
                {
                    // Its checksum is valid, so this is not damage, and the operator must not be advised to continue without it.
                    throw new ForeignDirectoryException(
                        WalDirectory.SegmentPath(directory, position.Sequence),
                        $"it holds a journal record of type {type}, version {(payload.IsEmpty ? 0 : payload[0])}, which this program does not know. "
                            + $"{RecoveryAdvice.LaterRelease}");
                }

                try
                {
                    Index(index, position, type, payload);
                }
                catch (InvalidDataException e)
                {
                    throw new DamagedFileException(WalDirectory.SegmentPath(directory, position.Sequence), position.Offset, e.Message, e);
                }
            },
            observer);
        return new JournalLog(wal, index);
    }

    /// <summary>Appends a record of whole atomic writes of one persistence id; completes once it is durable.</summary>
    /// <param name="first">Lowest number in it.</param>
    /// <param name="last">Highest.</param>
    /// <param name="record">The record in the format of <see cref="JournalFrame"/>. Copied before the call returns.</param>
    public ValueTask AppendAsync(string persistenceId, long first, long last, ReadOnlySpan<byte> record)
    {
        var append = _wal.AppendAsync(JournalRecordType.Events, record, onDurable: position =>
        {
            lock (_index)
            {
                _index.Add(persistenceId, first, last, position);
            }
        });
        return Finish(append);
    }

    /// <summary>Deletes events up to a number, inclusive; the highest number stays known.</summary>
    public async ValueTask DeleteToAsync(string persistenceId, long toSequenceNr)
    {
        long highest;
        lock (_index)
        {
            highest = _index.Highest(persistenceId);
            toSequenceNr = Math.Min(toSequenceNr, highest);
            if (toSequenceNr <= _index.DeletedTo(persistenceId))
            {
                return;
            }
        }

        // Records are indexed in log order, so every record before the deletion record is in the index by now. Every later record is in the same segment
        // or above, so that segment bounds what may be removed.
        var note = await NoteDeletion(persistenceId, toSequenceNr, highest).ConfigureAwait(false);

        long neededFrom;
        IReadOnlyList<(string PersistenceId, long DeletedTo, long Highest)> again;
        lock (_index)
        {
            neededFrom = _index.NeededFrom(note.Sequence);
            again = neededFrom > _wal.FirstSequence ? _index.DeletionsBelow(neededFrom) : [];
        }

        if (neededFrom <= _wal.FirstSequence)
        {
            return;
        }

        foreach (var (id, deletedTo, itsHighest) in again)
        {
            await NoteDeletion(id, deletedTo, itsHighest).ConfigureAwait(false);
        }

        await _wal.RemoveBelowAsync(neededFrom).ConfigureAwait(false);
    }

    /// <summary>The highest number ever stored; 0 if none.</summary>
    public long Highest(string persistenceId)
    {
        lock (_index)
        {
            return _index.Highest(persistenceId);
        }
    }

    /// <summary>The last event deleted, as a checkpoint contains it; 0 if none.</summary>
    public long DeletedTo(string persistenceId)
    {
        lock (_index)
        {
            return _index.DeletedTo(persistenceId);
        }
    }

    /// <summary>Passes the events from..to, at most <paramref name="max"/>, to the visitor, in order.</summary>
    /// <exception cref="DamagedFileException">A record is damaged.</exception>
    public void Replay(string persistenceId, long from, long to, long max, JournalVisitor visit)
    {
        ArgumentNullException.ThrowIfNull(visit);
        WalPosition begin, last;
        lock (_index)
        {
            from = Math.Max(from, _index.DeletedTo(persistenceId) + 1);
            to = Math.Min(to, _index.Highest(persistenceId));
            if (max <= 0 || from > to || !_index.TryFind(persistenceId, from, out begin, out last))
            {
                return;
            }
        }

        using var reader = _wal.Read(begin);
        while (reader.TryRead(out var position, out var type, out var record))
        {
            if (position.Index > last.Index)
            {
                return;
            }

            if (type != JournalRecordType.Events || JournalFrame.ReadRecordStart(ref record) != persistenceId)
            {
                continue;
            }

            while (record.Length > 0)
            {
                var frame = JournalFrame.Read(ref record, out var payload);
                if (frame.SequenceNr < from || frame.SequenceNr > to)
                {
                    continue;
                }

                visit(frame, payload);
                if (--max == 0)
                {
                    return;
                }
            }
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _wal.Dispose();

    private static async ValueTask Finish(ValueTask<WalPosition> append) => await append.ConfigureAwait(false);

    private ValueTask<WalPosition> NoteDeletion(string persistenceId, long toSequenceNr, long highest)
    {
        var record = new System.Buffers.ArrayBufferWriter<byte>(64);
        JournalFrame.WriteDeletion(record, persistenceId, toSequenceNr, highest);
        return _wal.AppendAsync(JournalRecordType.Deletion, record.WrittenSpan, onDurable: position =>
        {
            lock (_index)
            {
                _index.Delete(persistenceId, toSequenceNr, highest, position);
            }
        });
    }

    private static void Index(JournalIndex index, in WalPosition position, byte type, ReadOnlySpan<byte> record)
    {
        var id = JournalFrame.ReadRecordStart(ref record);
        switch (type)
        {
            case JournalRecordType.Events:
                var (first, last) = JournalFrame.NumbersOf(record);
                index.Add(id, first, last, position);
                break;
            case JournalRecordType.Deletion:
                var (deletedTo, highest) = JournalFrame.ReadDeletion(record);
                index.Delete(id, deletedTo, highest, position);
                break;
            default:
                throw new InvalidDataException($"a journal record of type {type}");
        }
    }
}
