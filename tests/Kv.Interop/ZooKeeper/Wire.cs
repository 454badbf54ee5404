using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace Kv.Interop.ZooKeeper;

/// <summary>Reads, writes and prints the fields of ZooKeeper's messages. It shares no code with the product, whose codec it checks.</summary>
internal sealed class Wire(byte[] message)
{
    private int _offset;

    /// <summary>The number of unread bytes.</summary>
    public int Left => message.Length - _offset;

    /// <summary>Returns the fields behind their total length.</summary>
    public static byte[] Frame(params object?[] fields) => Encode(Encode(fields));

    /// <summary>Encodes numbers, booleans, strings, bytes, lists of strings and ACLs, and the operations of a multi. Null is a length of -1.</summary>
    public static byte[] Encode(params object?[] fields)
    {
        using var output = new MemoryStream();
        foreach (var field in fields)
        {
            output.Write(field switch
            {
                null => Encode(-1),
                bool flag => [flag ? (byte)1 : (byte)0],
                int number => [(byte)(number >> 24), (byte)(number >> 16), (byte)(number >> 8), (byte)number],
                long number => Encode((int)(number >> 32), (int)number),
                string text => Encode(Encoding.UTF8.GetBytes(text)),
                byte[] bytes => [.. Encode(bytes.Length), .. bytes],
                Acl entry => Encode(entry.Rights, entry.Scheme, entry.Id),
                Request operation => Encode([(int)operation.Opcode, false, -1, .. operation.Fields]),
                Request[] operations => Encode([.. operations, -1, true, -1]),
                object?[] list => Encode([list.Length, .. list]),
                _ => throw new ArgumentException($"{field.GetType()} is not a type of the protocol", nameof(fields)),
            });
        }

        return output.ToArray();
    }

    /// <summary>Prints a field in ASCII. Long data appear as their length and hash.</summary>
    public static string Show(object? field) => field switch
    {
        null => "null",
        string text => $"\"{string.Concat(text.Select(static letter => letter is >= ' ' and <= '~' ? $"{letter}" : $"\\u{(int)letter:x4}"))}\"",
        byte[] { Length: > 32 } bytes => $"{bytes.Length} bytes {Convert.ToHexString(SHA256.HashData(bytes), 0, 4)}",
        byte[] bytes => $"0x{Convert.ToHexString(bytes)}",
        object?[] list => $"[{string.Join(", ", list.Select(Show))}]",
        _ => $"{field}",
    };

    public bool ReadBool() => Take(1)[0] != 0;

    public int ReadInt() => BinaryPrimitives.ReadInt32BigEndian(Take(4));

    public long ReadLong() => BinaryPrimitives.ReadInt64BigEndian(Take(8));

    public byte[]? ReadBytes() => ReadInt() is var length and not -1 ? Take(length).ToArray() : null;

    public string? ReadString() => ReadBytes() is { } bytes ? Encoding.UTF8.GetString(bytes) : null;

    public T[] ReadList<T>(Func<T> item) => [.. Enumerable.Range(0, ReadInt()).Select(_ => item())];

    private ReadOnlySpan<byte> Take(int count)
    {
        if (count < 0 || count > Left)
        {
            throw new InvalidDataException($"{count} bytes are missing at offset {_offset} of {Convert.ToHexString(message)}");
        }

        _offset += count;
        return message.AsSpan(_offset - count, count);
    }
}
