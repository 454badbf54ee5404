using System.Buffers.Binary;
using System.Text;

namespace Kv.Gateway.Commands.ImportZooKeeper.Files;

/// <summary>Reads the values of ZooKeeper's files from a stream or an array. Numbers are big-endian; bytes, strings and lists begin with a count.</summary>
/// <remarks>
/// A count is never trusted: memory grows with the bytes that have arrived. Malformed input causes an <see cref="InvalidDataException"/>, to which the caller
/// adds the file and the offset.
/// </remarks>
internal sealed class JuteInput
{
    private const int BufferBytes = 64 * 1024;

    private readonly Stream _source;
    private readonly byte[] _buffer;
    private int _next, _end, _summed;
    private long _bufferOffset;
    private uint _checksum = Adler32.Empty;

    /// <param name="source">Read ahead, and not closed.</param>
    public JuteInput(Stream source)
    {
        _source = source;
        _buffer = new byte[BufferBytes];
    }

    /// <param name="bytes">The whole input.</param>
    public JuteInput(byte[] bytes)
    {
        _source = Stream.Null;
        _buffer = bytes;
        _end = bytes.Length;
    }

    /// <summary>The number of bytes consumed.</summary>
    public long Offset => _bufferOffset + _next;

    /// <summary>Returns the Adler-32 of the bytes consumed.</summary>
    public uint Checksum()
    {
        _checksum = Adler32.Append(_checksum, _buffer.AsSpan(_summed.._next));
        _summed = _next;
        return _checksum;
    }

    public byte ReadByte() => Take(1)[0];

    public int ReadInt() => BinaryPrimitives.ReadInt32BigEndian(Take(sizeof(int)));

    public long ReadLong() => BinaryPrimitives.ReadInt64BigEndian(Take(sizeof(long)));

    /// <summary>Reads the length of a list or of bytes; -1 means null.</summary>
    public int ReadCount()
    {
        var count = ReadInt();
        if (count < -1 || count > Array.MaxLength)
        {
            throw new InvalidDataException($"{count} is not a valid length");
        }

        return count;
    }

    /// <summary>Reads a count and as many bytes.</summary>
    public byte[]? ReadBuffer()
    {
        var length = ReadCount();
        return length >= 0 ? ReadBytes(length) : null;
    }

    /// <summary>Reads a string. Null is read as empty.</summary>
    public string ReadString()
    {
        var length = Math.Max(0, ReadCount());
        if (length > Array.MaxLength / 4)
        {
            throw new InvalidDataException($"{length} is not a valid length of a string");
        }

        var isBuffered = length <= _end - _next;
        return Encoding.UTF8.GetString(isBuffered ? Take(length) : ReadBytes(length));
    }

    public SavedAcl[] ReadAcl()
    {
        var entries = new List<SavedAcl>(1);
        for (var left = ReadCount(); left > 0; left--)
        {
            entries.Add(new SavedAcl(ReadInt(), ReadString(), ReadString()));
        }

        return [.. entries];
    }

    /// <summary>Reads exactly <paramref name="length"/> bytes.</summary>
    public byte[] ReadBytes(int length)
    {
        var bytes = new byte[Math.Min(length, _buffer.Length)];
        for (var filled = 0; filled < length;)
        {
            Require(1);
            if (filled == bytes.Length)
            {
                Array.Resize(ref bytes, (int)Math.Min(length, 2L * filled));
            }

            var part = Take(Math.Min(bytes.Length - filled, _end - _next));
            part.CopyTo(bytes.AsSpan(filled));
            filled += part.Length;
        }

        return bytes;
    }

    private ReadOnlySpan<byte> Take(int length)
    {
        Require(length);
        _next += length;
        return _buffer.AsSpan(_next - length, length);
    }

    private void Require(int length)
    {
        while (_end - _next < length)
        {
            Checksum();
            _buffer.AsSpan(_next.._end).CopyTo(_buffer);
            _bufferOffset += _next;
            _end -= _next;
            _next = 0;
            _summed = 0;
            var read = _source.Read(_buffer.AsSpan(_end));
            if (read <= 0)
            {
                throw new InvalidDataException("the data ends too early");
            }

            _end += read;
        }
    }
}
