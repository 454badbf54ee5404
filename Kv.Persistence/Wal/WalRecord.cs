using System.Buffers.Binary;
using Kv.Persistence.Io;

namespace Kv.Persistence.Wal;

/// <summary>Results of reading at a position in a segment.</summary>
public enum WalRead
{
    /// <summary>A complete record with correct checksums.</summary>
    Record,

    /// <summary>The end of the records: sixteen zero bytes, or no space for a header.</summary>
    End,

    /// <summary>A header that no writer of this format can have written at this position.</summary>
    BadHeader,

    /// <summary>A valid header whose payload or chain does not match its checksum.</summary>
    BadPayload,
}

/// <summary>The position of a record, with the checksum of the previous one, which is needed to verify it.</summary>
/// <param name="Sequence">The segment's number.</param>
/// <param name="Offset">The offset of the record's header in the segment file, in bytes.</param>
/// <param name="Index">Running number of the record in the log, from 0; the log's own records count too.</param>
/// <param name="PreviousCrc">The chain's value before the record.</param>
public readonly record struct WalPosition(long Sequence, long Offset, long Index, uint PreviousCrc);

/// <summary>The header of a record.</summary>
/// <param name="Length">Payload bytes.</param>
/// <param name="Crc">The chain's value after the record.</param>
/// <param name="Type">The record type: 1..127 for the caller's, 128 and above for the log's own.</param>
/// <param name="Back">Bytes from the start of the write that carried this record to the record.</param>
public readonly record struct WalHeader(int Length, uint Crc, byte Type, int Back);

/// <summary>One WAL record. Little-endian; padded so that every header starts on 16 bytes and lies within one disk sector.</summary>
/// <remarks><code>
///  offset  size  field
///       0     4  length   payload bytes, without header and end marks
///       4     4  crc      CRC-32C of bytes 8..15 and the payload, seeded with the previous record's crc
///       8     1  type     the caller's 1..127; 128 seal, 129 removal
///       9     3  back     from the start of the write that carried the record, in units of 16 bytes
///      12     4  mark     CRC-32C of segment sequence (8), record offset (8), length (4), type and back (4)
///      16     n  payload
///    16+n  1-16  end      0xE5 up to the next multiple of 16, at least once
/// </code>
/// The <c>mark</c> field is a header checksum that ties a header to its position. So a record that landed elsewhere is not accepted, and a header can be
/// recognized even when the bytes before it are damaged. <c>back</c> shows which records belong to one write. Only the last write can be torn, so a record of a
/// later write after a bad record proves that the bad record was once durable. The end bytes are not zero, which reveals a record whose end was never written.
/// </remarks>
public static class WalRecord
{
    /// <summary>Size of the header in bytes.</summary>
    public const int HeaderBytes = 16;

    /// <summary>Alignment of records in bytes.</summary>
    public const int Alignment = 16;

    /// <summary>Byte that fills a record from the end of its payload to the next multiple of 16.</summary>
    public const byte EndMark = 0xE5;

    /// <summary>Type of the record at the end of a full segment, written once its successor is durable.</summary>
    public const byte SealType = 128;

    /// <summary>Type of the record that is written before segments are removed. Payload: 8 bytes, the lowest segment still needed.</summary>
    public const byte RemovalType = 129;

    /// <summary>Highest type a caller may use.</summary>
    public const byte MaxCallerType = 127;

    /// <summary>Limit of the bytes of records in one write, besides its first record: the largest value of <c>back</c>.</summary>
    public const int MaxBackBytes = 0xFFFFFF * Alignment;

    /// <summary>Size limit of a payload: 1 GiB, the largest request that a node can be configured to accept, plus 1 MiB for its metadata.</summary>
    public const int MaxPayloadBytes = (1 << 30) + (1 << 20);

    /// <summary>Size in bytes of a record with a payload of <paramref name="payload"/> bytes.</summary>
    public static int Size(int payload) => (HeaderBytes + payload + Alignment) & -Alignment;

    /// <summary>Completes a record whose payload is already at <c>record[16..]</c>: header before it, end marks after it.</summary>
    /// <param name="record">Exactly <see cref="Size"/> bytes.</param>
    /// <param name="length">Payload bytes.</param>
    /// <param name="type">Type of the record.</param>
    /// <param name="back">Bytes since the start of this write, a multiple of 16.</param>
    /// <param name="at">Position of the record; <see cref="WalPosition.PreviousCrc"/> seeds its checksum.</param>
    /// <returns>The chain's value after the record.</returns>
    public static uint Complete(Span<byte> record, int length, byte type, int back, in WalPosition at)
    {
        record[(HeaderBytes + length)..].Fill(EndMark);
        BinaryPrimitives.WriteInt32LittleEndian(record, length);
        BinaryPrimitives.WriteUInt32LittleEndian(record[8..], type | ((uint)(back / Alignment) << 8));
        BinaryPrimitives.WriteUInt32LittleEndian(record[12..], Mark(record, at.Sequence, at.Offset));
        var crc = Crc32C.Append(at.PreviousCrc, record[8..(HeaderBytes + length)]);
        BinaryPrimitives.WriteUInt32LittleEndian(record[4..], crc);
        return crc;
    }

    /// <summary>Reads the header at <paramref name="offset"/> of segment <paramref name="sequence"/>; reads 16 bytes.</summary>
    public static WalRead ReadHeader(ReadOnlySpan<byte> header, long sequence, long offset, out WalHeader result)
    {
        result = default;
        if (header.Length < HeaderBytes)
        {
            return WalRead.End;
        }

        if (BinaryPrimitives.ReadUInt64LittleEndian(header) == 0 && BinaryPrimitives.ReadUInt64LittleEndian(header[8..]) == 0)
        {
            return WalRead.End;
        }

        if (BinaryPrimitives.ReadUInt32LittleEndian(header[12..]) != Mark(header, sequence, offset))
        {
            return WalRead.BadHeader;
        }

        var length = BinaryPrimitives.ReadInt32LittleEndian(header);
        if (length is < 0 or > MaxPayloadBytes)
        {
            return WalRead.BadHeader;
        }

        var typeAndBack = BinaryPrimitives.ReadUInt32LittleEndian(header[8..]);
        result = new WalHeader(
            length, BinaryPrimitives.ReadUInt32LittleEndian(header[4..]), (byte)typeAndBack, (int)(typeAndBack >> 8) * Alignment);
        return WalRead.Record;
    }

    /// <summary>Verifies a complete record against its header and the chain of checksums.</summary>
    /// <param name="record">Exactly <see cref="Size"/> bytes, header included.</param>
    /// <param name="header">As <see cref="ReadHeader"/> gave it.</param>
    /// <param name="previousCrc">The chain's value before the record.</param>
    public static bool Verify(ReadOnlySpan<byte> record, in WalHeader header, uint previousCrc)
    {
        var end = HeaderBytes + header.Length;
        return Crc32C.Append(previousCrc, record[8..end]) == header.Crc && !record[end..].ContainsAnyExcept(EndMark);
    }

    /// <summary>Checksum of the chain after a seal at <paramref name="at"/>, known before the seal is written.</summary>
    public static uint SealCrc(in WalPosition at)
    {
        Span<byte> seal = stackalloc byte[Size(0)];
        return Complete(seal, 0, SealType, 0, at);
    }

    private static uint Mark(ReadOnlySpan<byte> header, long sequence, long offset)
    {
        Span<byte> input = stackalloc byte[24];
        BinaryPrimitives.WriteInt64LittleEndian(input, sequence);
        BinaryPrimitives.WriteInt64LittleEndian(input[8..], offset);
        header[..4].CopyTo(input[16..]);
        header[8..12].CopyTo(input[20..]);
        return Crc32C.Compute(input);
    }
}
