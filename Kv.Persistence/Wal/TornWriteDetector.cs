using Kv.Persistence.Io;

namespace Kv.Persistence.Wal;

/// <summary>Classifies the position at which the last segment can no longer be read: its clean end, a write torn by a crash, or damage.</summary>
/// <remarks>
/// Only the last write can be torn, because the next one starts after its sync. A torn write therefore meets all the conditions below. Otherwise bytes that
/// were once durable have changed:
/// <list type="number">
/// <item>no record header beyond that position belongs to a later write (its <c>back</c> does not reach the position);</item>
/// <item>a header that is present but bad has nothing after it (sectors are written atomically, and a header lies within one);</item>
/// <item>a good header with a bad payload shows a hole: its end mark, or a whole sector of it, is still zero.</item>
/// </list>
/// Wiped writes at the very end meet them too. <see cref="WalLoader"/> finds those by the <see cref="SyncedEnd"/>.
/// </remarks>
internal static class TornWriteDetector
{
    private const int SectorBytes = 512;
    private const int ScanBytes = 128 << 10;

    /// <summary>Inspects the rest of the segment from the position where reading stopped.</summary>
    /// <param name="segment">The log's last segment; its <see cref="WalSegment.Next"/> is that position.</param>
    /// <param name="read">The result of reading there.</param>
    /// <param name="header">The header, after <see cref="WalRead.BadPayload"/>.</param>
    /// <returns>The number of bytes up to the last non-zero byte: 0 for a clean end, otherwise the torn write that must be cut off.</returns>
    /// <exception cref="DamagedFileException">It is damage, not a torn write.</exception>
    public static long Inspect(WalSegment segment, WalRead read, in WalHeader header)
    {
        var place = segment.Next.Offset;
        var used = 0L;
        var laterWrite = -1L;
        for (var offset = place; offset < segment.Header.Size;)
        {
            var chunk = segment.Peek(offset, ScanBytes);
            if (chunk.Length == 0)
            {
                break;
            }

            var last = chunk.LastIndexOfAnyExcept((byte)0);
            if (last >= 0)
            {
                used = offset + last + 1 - place;
                if (laterWrite < 0)
                {
                    laterWrite = FindLaterWrite(segment.Header.Sequence, chunk, offset, place);
                }
            }

            offset += chunk.Length;
        }

        if (laterWrite >= 0)
        {
            throw Damaged(segment, $"{segment.Problem ?? "zeros"}, but a later record follows at offset {laterWrite}");
        }

        if (read == WalRead.BadHeader && used > WalRecord.HeaderBytes)
        {
            throw Damaged(segment, $"{segment.Problem}, followed by {used} bytes that a crash cannot explain");
        }

        if (read == WalRead.BadPayload && !HasHole(segment, place, header))
        {
            throw Damaged(segment, $"{segment.Problem}, and it has no unwritten part that would indicate a crash");
        }

        return used;
    }

    private static long FindLaterWrite(long sequence, ReadOnlySpan<byte> chunk, long offset, long place)
    {
        for (var i = 0; i + WalRecord.HeaderBytes <= chunk.Length; i += WalRecord.Alignment)
        {
            if (offset + i == place)
            {
                continue;
            }

            var read = WalRecord.ReadHeader(chunk.Slice(i, WalRecord.HeaderBytes), sequence, offset + i, out var header);
            if (read == WalRead.Record && offset + i - header.Back > place)
            {
                return offset + i;
            }
        }

        return -1;
    }

    private static bool HasHole(WalSegment segment, long place, in WalHeader header)
    {
        var record = segment.Peek(place, WalRecord.Size(header.Length));
        if (record.Length < WalRecord.Size(header.Length))
        {
            return true;
        }

        if (record[(WalRecord.HeaderBytes + header.Length)..].Contains((byte)0))
        {
            return true;
        }

        for (var start = WalRecord.HeaderBytes; start < record.Length;)
        {
            var end = (int)Math.Min(record.Length, ((place + start) / SectorBytes * SectorBytes) + SectorBytes - place);
            if (!record[start..end].ContainsAnyExcept((byte)0))
            {
                return true;
            }

            start = end;
        }

        return false;
    }

    private static DamagedFileException Damaged(WalSegment segment, string reason) => new(segment.Path, segment.Next.Offset, reason);
}
