using System.Buffers.Binary;
using System.Text;
using Kv.Persistence.GarbageCollection;

namespace Kv.Actors.ZooKeeperTree.Wire;

/// <summary>Writes the encoding that <see cref="JuteReader"/> reads into a growing buffer.</summary>
/// <param name="capacity">The initial size of the buffer.</param>
internal sealed class JuteWriter(int capacity = 256)
{
    /// <summary>A frame's length field, xid, zxid and error.</summary>
    public const int ReplyHeaderBytes = 20;

    private byte[] _buffer = LargeArrays.Allocate(capacity);

    public int Length { get; private set; }

    /// <summary>The bytes written. They stay valid until the writer is truncated or cleared.</summary>
    public ReadOnlyMemory<byte> Written => _buffer.AsMemory(0, Length);

    /// <summary>The size of the last complete frame, without its length field.</summary>
    public int LastFrameBytes { get; private set; }

    /// <summary>The zxid in the last reply header.</summary>
    public long LastZxid { get; private set; }

    public void WriteByte(byte value) => Reserve(1)[0] = value;

    public void WriteBool(bool value) => WriteByte(value ? (byte)1 : (byte)0);

    public void WriteInt(int value) => BinaryPrimitives.WriteInt32BigEndian(Reserve(sizeof(int)), value);

    public void WriteLong(long value) => BinaryPrimitives.WriteInt64BigEndian(Reserve(sizeof(long)), value);

    /// <summary>Writes bytes without a count.</summary>
    public void WriteRaw(ReadOnlySpan<byte> bytes) => bytes.CopyTo(Reserve(bytes.Length));

    public void WriteBuffer(ReadOnlySpan<byte> bytes)
    {
        WriteInt(bytes.Length);
        WriteRaw(bytes);
    }

    public void WriteString(string? text)
    {
        var length = text is null ? -1 : Encoding.UTF8.GetByteCount(text);
        WriteInt(length);
        Encoding.UTF8.GetBytes(text.AsSpan(), Reserve(Math.Max(0, length)));
    }

    /// <summary>Writes the header that precedes each operation of a multi, and that ends the list.</summary>
    public void WriteMultiHeader(OpCode type, ZooError error, bool isEnd = false)
    {
        WriteInt((int)type);
        WriteBool(isEnd);
        WriteInt((int)error);
    }

    public void WriteMultiEnd() => WriteMultiHeader(OpCode.Error, (ZooError)(-1), isEnd: true);

    /// <summary>Writes the result of a failed operation in a multi.</summary>
    public void WriteMultiError(ZooError error)
    {
        WriteMultiHeader(OpCode.Error, error);
        WriteInt((int)error);
    }

    /// <summary>Begins a frame with a reply header, and returns its position for <see cref="EndFrame"/>.</summary>
    public int BeginReply(int xid, long zxid, ZooError error = ZooError.None)
    {
        LastZxid = zxid;
        var start = BeginFrame();
        WriteInt(xid);
        WriteLong(zxid);
        WriteInt((int)error);
        return start;
    }

    /// <summary>Writes a reply without a body.</summary>
    public void WriteReply(int xid, long zxid, ZooError error) => EndFrame(BeginReply(xid, zxid, error));

    /// <summary>Leaves room for a length, and returns its position for <see cref="EndFrame"/>.</summary>
    public int BeginFrame()
    {
        Reserve(sizeof(int));
        return Length - sizeof(int);
    }

    public void EndFrame(int start)
    {
        LastFrameBytes = Length - start - sizeof(int);
        Overwrite(start, LastFrameBytes);
    }

    /// <summary>Replaces a number that was written earlier.</summary>
    public void Overwrite(int position, int value) => BinaryPrimitives.WriteInt32BigEndian(_buffer.AsSpan(position), value);

    /// <summary>Appends bytes that the caller fills.</summary>
    public Span<byte> Reserve(int length)
    {
        if (length > _buffer.Length - Length)
        {
            var larger = LargeArrays.Allocate(Math.Max(Length + length + 256, _buffer.Length * 2));
            Written.CopyTo(larger);
            _buffer = larger;
        }

        Length += length;
        return _buffer.AsSpan(Length - length, length);
    }

    /// <summary>Enlarges the buffer for further bytes in one step. Growing by doubling can take three times their memory.</summary>
    public void EnsureRoom(int length)
    {
        Reserve(length);
        Length -= length;
    }

    /// <summary>Discards the bytes from a position on.</summary>
    public void Truncate(int length) => Length = length;

    /// <summary>Discards all bytes, and releases a buffer that has grown beyond a size.</summary>
    public void Clear(int maxCapacity)
    {
        Length = 0;
        if (_buffer.Length > maxCapacity)
        {
            _buffer = [];
        }
    }
}
