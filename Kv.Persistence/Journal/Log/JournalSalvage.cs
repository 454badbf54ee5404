using System.Buffers;
using Kv.Persistence.Io;
using Kv.Persistence.Wal;

namespace Kv.Persistence.Journal;

/// <summary>Replaces a damaged journal with its consecutive, intact events around a checkpoint. Only for a copy, because it is not atomic.</summary>
/// <remarks>
/// <code>
///  events   1 2 ✗ 4 5 6 7 ✗ 9     with a checkpoint of event 3 to 7, the new journal has 4 to 7
/// </code>
/// </remarks>
/// <param name="disk">The disk.</param>
/// <param name="directory">The journal's directory.</param>
/// <param name="options">Options of the new log.</param>
/// <param name="persistenceId">The only id whose events are kept.</param>
/// <param name="logId">The identity of the log, which the new one keeps; null if it is unknown.</param>
internal sealed class JournalSalvage(IDisk disk, string directory, WalOptions options, string persistenceId, Guid? logId)
{
    /// <summary>Finds the events that continue from a checkpoint. It changes no file.</summary>
    /// <param name="checkpoint">The number of the checkpoint's last event; 0 without one.</param>
    /// <returns>Null if the intact events do not reach the checkpoint, or if there are none.</returns>
    public Events? Find(long checkpoint)
    {
        var found = new Events(After: 0, Last: 0, IsComplete: false);
        new WalScanner(disk, directory, logId).Scan(Visit, skipped: () => found = found with { IsComplete = false });
        return found.Last >= Math.Max(checkpoint, 1) ? found : null;

        void Visit(in WalPosition position, byte type, ReadOnlySpan<byte> record)
        {
            if (NumbersOf(type, record) is not var (first, last))
            {
                return;
            }

            if (first == found.Last + 1)
            {
                found = new Events(found.After, last, IsComplete: true);
            }
            else if (first <= checkpoint + 1)
            {
                found = new Events(first - 1, last, IsComplete: true);
            }
            else
            {
                found = found with { IsComplete = false };
            }
        }
    }

    /// <summary>Replaces the journal with one that has the result of <see cref="Find"/>. The disk needs room for both.</summary>
    public void Keep(Events events)
    {
        var damaged = $"{directory}.damaged";
        disk.CreateDirectory(damaged);
        var sequences = WalDirectory.SegmentsWithGaps(disk, directory);
        foreach (var sequence in sequences)
        {
            disk.Rename(WalDirectory.SegmentPath(directory, sequence), WalDirectory.SegmentPath(damaged, sequence));
        }

        if (disk.FileExists(SyncedEnd.PathIn(directory)))
        {
            disk.Delete(SyncedEnd.PathIn(directory));          // the new log has the same identity, and other positions
        }

        var ofNewLog = options with { NewLogId = logId ?? options.NewLogId };
        using var log = WalLog.Open(new UnsyncedDisk(disk), directory, ofNewLog, visit: null, observer: null);
        var deletion = new ArrayBufferWriter<byte>();
        JournalFrame.WriteDeletion(deletion, persistenceId, events.After, events.After);
        Append(log, JournalRecordType.Deletion, deletion.WrittenSpan);
        new WalScanner(disk, damaged, logId).Scan(Visit, skipped: static () => { });
        foreach (var sequence in sequences)
        {
            disk.Delete(WalDirectory.SegmentPath(damaged, sequence));
        }

        void Visit(in WalPosition position, byte type, ReadOnlySpan<byte> record)
        {
            if (NumbersOf(type, record) is var (first, last) && first > events.After && last <= events.Last)
            {
                Append(log, type, record);
            }
        }
    }

    private static void Append(WalLog log, byte type, ReadOnlySpan<byte> payload)
    {
        var record = new byte[WalRecord.Size(payload.Length)];
        WalLog.Place(record, payload.Length, type);
        payload.CopyTo(record.AsSpan(WalRecord.HeaderBytes));
        log.Commit(record, stackalloc WalPosition[1]);
    }

    /// <returns>Null unless the record has events of the persistence id.</returns>
    private (long First, long Last)? NumbersOf(byte type, ReadOnlySpan<byte> record) =>
        type == JournalRecordType.Events && JournalFrame.ReadRecordStart(ref record) == persistenceId ? JournalFrame.NumbersOf(record) : null;

    /// <summary>Consecutive events.</summary>
    /// <param name="After">The number before the first one.</param>
    /// <param name="Last">The number of the last one.</param>
    /// <param name="IsComplete">Whether neither damage nor another event follows.</param>
    internal readonly record struct Events(long After, long Last, bool IsComplete);
}
