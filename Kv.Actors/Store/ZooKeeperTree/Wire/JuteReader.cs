using System.Buffers.Binary;
using System.Text;

namespace Kv.Actors.ZooKeeperTree.Wire;

/// <summary>Reads Jute, ZooKeeper's encoding: big-endian numbers, and bytes, strings and lists that begin with a count, where -1 is null.</summary>
/// <remarks>Every method throws <see cref="InvalidDataException"/> if the input is too short. No count is trusted for an allocation.</remarks>
internal struct JuteReader(ReadOnlyMemory<byte> bytes)
{
    private int _position;

    /// <summary>The bytes that have not been read.</summary>
    public readonly ReadOnlyMemory<byte> Rest => bytes[_position..];

    public readonly bool IsAtEnd => _position == bytes.Length;

    public byte ReadByte() => Take(1).Span[0];

    public bool ReadBool() => ReadByte() != 0;

    public int ReadInt() => BinaryPrimitives.ReadInt32BigEndian(Take(sizeof(int)).Span);

    public long ReadLong() => BinaryPrimitives.ReadInt64BigEndian(Take(sizeof(long)).Span);

    /// <summary>Returns a slice of the input, or null.</summary>
    public ReadOnlyMemory<byte>? ReadBuffer() => ReadInt() is var length && length == -1 ? default(ReadOnlyMemory<byte>?) : Take(length);

    /// <summary>Reads a string that may be null. Invalid UTF-8 becomes U+FFFD, as in Java.</summary>
    public string? ReadNullableString() => ReadBuffer() is { } text ? Encoding.UTF8.GetString(text.Span) : null;

    public string ReadString() => ReadNullableString() ?? throw new InvalidDataException($"the string before offset {_position} is null");

    /// <summary>Reads a list of strings; a null list is empty.</summary>
    public List<string> ReadStrings()
    {
        var strings = new List<string>();
        for (var count = ReadInt(); count > 0; count--)
        {
            strings.Add(ReadString());
        }

        return strings;
    }

    /// <summary>Returns the next bytes as a slice of the input.</summary>
    public ReadOnlyMemory<byte> Take(int length)
    {
        if (length < 0 || length > bytes.Length - _position)
        {
            throw new InvalidDataException($"a field at offset {_position} has length {length}, but {bytes.Length - _position} bytes are left");
        }

        _position += length;
        return bytes.Slice(_position - length, length);
    }
}
