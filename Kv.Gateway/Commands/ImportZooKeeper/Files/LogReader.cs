using System.Buffers.Binary;

namespace Kv.Gateway.Commands.ImportZooKeeper.Files;

/// <summary>Splits a transaction log of ZooKeeper into verified records.</summary>
/// <remarks><code>
///  header    "ZKLG", int 2, long database id
///  repeated  long Adler-32 of the transaction, int length, the transaction, 0x42
///  end       zeros, because the file is preallocated
/// </code></remarks>
internal static class LogReader
{
    private const int HeaderBytes = 16, RecordHeaderBytes = 12, MinTransactionBytes = 32;

    private const byte EndOfRecord = 0x42;

    private static ReadOnlySpan<byte> Magic => "ZKLG\0\0\0\u0002"u8;

    /// <summary>Passes each transaction with its checksum to <paramref name="apply"/>.</summary>
    /// <param name="file">Seekable.</param>
    /// <param name="name">The file's name, for errors.</param>
    /// <param name="apply">May refuse a transaction with an <see cref="InvalidDataException"/>.</param>
    /// <returns>The offset of a last record that was not written completely; null if there is none.</returns>
    /// <exception cref="InvalidDataException">The log is damaged; the message has the file, the offset and the cause.</exception>
    public static long? Read(Stream file, string name, Action<byte[], uint> apply)
    {
        var end = FindEndOfData(file);
        file.Position = 0;
        var input = new JuteInput(file);
        var offset = 0L;
        try
        {
            var firstBytes = input.ReadBytes((int)Math.Min(end, Magic.Length));
            if (!Magic.StartsWith(firstBytes))
            {
                throw new InvalidDataException("it does not begin like a transaction log of ZooKeeper, with ZKLG and version 2");
            }

            if (end <= HeaderBytes)
            {
                return end < Magic.Length ? 0 : null;
            }

            input.ReadLong();
            while (input.Offset < end)
            {
                offset = input.Offset;
                var record = ReadRecord(input, end);
                if (record is not var (transaction, checksum))
                {
                    return offset;
                }

                apply(transaction, checksum);
            }

            return null;
        }
        catch (InvalidDataException damage)
        {
            throw new InvalidDataException($"{name}, offset {offset}: {damage.Message}", damage);
        }
    }

    /// <summary>Returns the offset after the last byte that is not zero.</summary>
    private static long FindEndOfData(Stream file)
    {
        var buffer = new byte[Math.Min(file.Length, 64 * 1024)];
        for (var end = file.Length; end > 0; end -= buffer.Length)
        {
            var start = Math.Max(0, end - buffer.Length);
            file.Position = start;
            var part = buffer.AsSpan(0, (int)(end - start));
            file.ReadExactly(part);
            if (part.LastIndexOfAnyExcept((byte)0) is >= 0 and var last)
            {
                return start + last + 1;
            }
        }

        return 0;
    }

    /// <returns>Null if the data ends inside the record.</returns>
    private static (byte[] Transaction, uint Checksum)? ReadRecord(JuteInput input, long end)
    {
        if (end - input.Offset <= RecordHeaderBytes)
        {
            return null;
        }

        var checksum = input.ReadLong();
        var length = input.ReadInt();
        if (checksum >>> 32 != 0 || length < MinTransactionBytes || length > Array.MaxLength)
        {
            throw new InvalidDataException(checksum == 0 && length == 0
                ? "the log ends here, but more data follows"
                : $"the record's header is damaged (checksum 0x{checksum:x}, length {length})");
        }

        if (length >= end - input.Offset)
        {
            var rest = input.ReadBytes((int)(end - input.Offset));
            if (HasCompleteRecord(rest, (uint)checksum))
            {
                throw new InvalidDataException($"the record's length is damaged: {length} bytes would reach beyond the last record");
            }

            return null;
        }

        var transaction = input.ReadBytes(length);
        if (Adler32.Append(Adler32.Empty, transaction) != checksum)
        {
            throw new InvalidDataException("the record's checksum is wrong");
        }

        var lastByte = input.ReadByte();
        if (lastByte != EndOfRecord)
        {
            throw new InvalidDataException("the record lacks its last byte, 0x42");
        }

        return (transaction, (uint)checksum);
    }

    /// <summary>Tells a damaged length from an interrupted write: whether the rest of the data is the whole record, or contains a later one.</summary>
    private static bool HasCompleteRecord(ReadOnlySpan<byte> rest, uint checksum)
    {
        if (rest[^1] == EndOfRecord && Adler32.Append(Adler32.Empty, rest[..^1]) == checksum)
        {
            return true;
        }

        // Only the framing is checked, because a checksum for each candidate would take quadratic time.
        ReadOnlySpan<byte> border = [EndOfRecord, 0, 0, 0, 0];
        for (var found = rest.IndexOf(border); found >= 0; found = rest.IndexOf(border))
        {
            rest = rest[(found + 1)..];
            if (rest.Length <= RecordHeaderBytes)
            {
                return false;
            }

            var length = BinaryPrimitives.ReadInt32BigEndian(rest[sizeof(long)..]);
            if (length >= MinTransactionBytes && length < rest.Length - RecordHeaderBytes && rest[RecordHeaderBytes + length] == EndOfRecord)
            {
                return true;
            }
        }

        return false;
    }
}
