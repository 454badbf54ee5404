using Kv.Persistence.Io;

namespace Kv.Persistence.Wal;

/// <summary>Reads the intact records of a damaged log, also those after the damage. It changes no file.</summary>
/// <remarks>A record's checksum is seeded with the one in the previous header. So a damaged record header costs the next record too.</remarks>
/// <param name="disk">The disk.</param>
/// <param name="directory">The log's directory.</param>
/// <param name="logId">The log's identity, so that segments of other logs are skipped; null if it is unknown.</param>
internal sealed class WalScanner(IDisk disk, string directory, Guid? logId)
{
    /// <summary>Reads all segments once.</summary>
    /// <param name="visit">Gets each intact record of the log's user, in order.</param>
    /// <param name="skipped">Called where records may be missing.</param>
    public void Scan(WalVisitor visit, Action skipped)
    {
        var isSealed = false;
        WalPosition? end = null;
        var scanned = logId;
        foreach (var sequence in WalDirectory.SegmentsWithGaps(disk, directory))
        {
            using var segment = WalSegment.OpenUnverified(disk, directory, sequence, end?.PreviousCrc ?? 0, out var stored);
            var followsGap = end is not null && end.Value.Sequence != sequence - 1;
            var isForeign = stored is not null && logId is not null && stored.Value.LogId != logId;
            if (followsGap || isForeign || stored is null)
            {
                skipped();
            }

            isSealed = !isForeign && ScanSegment(segment, visit, skipped);
            end = segment.Next;
            scanned ??= stored?.LogId;
            if (stored?.Size > segment.Header.Size)
            {
                skipped();
            }
        }

        var synced = SyncedEnd.Read(disk, SyncedEnd.PathIn(directory));
        var isShort = synced is { } known && known.IsAfter(scanned ?? known.LogId, end ?? default);
        if (isSealed || isShort)
        {
            skipped();                                         // the newest segment, or the end of it, is missing
        }
    }

    /// <returns>Whether the last intact record is a seal.</returns>
    private static bool ScanSegment(WalSegment segment, WalVisitor visit, Action skipped)
    {
        var isSealed = false;
        while (true)
        {
            var read = segment.Read(out var position, out var header, out var payload);
            if (read == WalRead.Record)
            {
                isSealed = header.Type == WalRecord.SealType;
                if (header.Type <= WalRecord.MaxCallerType)
                {
                    visit(position, header.Type, payload);
                }

                continue;
            }

            var next = read == WalRead.BadPayload ? position.Offset + WalRecord.Size(header.Length) : FindHeader(segment, position.Offset);
            if (next is not null || read != WalRead.End)
            {
                skipped();
            }

            if (next is not { } offset)
            {
                return isSealed;
            }

            segment.Seek(position with { Offset = offset, PreviousCrc = header.Crc });
        }
    }

    private static long? FindHeader(WalSegment segment, long after)
    {
        for (var offset = after + WalRecord.Alignment; offset < segment.Header.Size; offset += WalRecord.Alignment)
        {
            var bytes = segment.Peek(offset, WalRecord.HeaderBytes);
            if (WalRecord.ReadHeader(bytes, segment.Header.Sequence, offset, out _) == WalRead.Record)
            {
                return offset;
            }
        }

        return null;
    }
}
