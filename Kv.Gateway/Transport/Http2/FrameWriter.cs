using System.Buffers.Binary;
using System.Text;

namespace Kv.Gateway.Http2;

/// <summary>Buffers a connection's outgoing frames, and applies the client's settings to them.</summary>
/// <remarks>Not thread-safe: <see cref="Http2Output"/> holds its lock.</remarks>
internal sealed class FrameWriter
{
    /// <summary>Number of recent resets that are remembered. Late frames of an older reset stream get another reset.</summary>
    private const int RememberedResets = 256;

    /// <summary>
    /// One byte of a header block adds at most this much to the header list size (RFC 9113, section 6.5.2), for example for <c>:status: 200</c>.
    /// </summary>
    private const int MaxListBytesPerByte = 64;

    private const byte EmptyTable = 0x20;                      // an update of the table's size to 0

    private readonly PooledBuffer _ready = new();
    private int[]? _resets;                                    // a ring of streams; null before the first
    private uint _resetsWritten;
    private long _tableBytes = HpackDecoder.TableBytes;        // size to which the client may expect our table to grow
    private bool _mustEmptyTable;                              // with the next header block
    private long _maxListBytes = long.MaxValue;
    private bool _isClosed;

    /// <summary>Number of bytes that are ready.</summary>
    public int Length => _ready.Length;

    /// <summary>The frames that are ready.</summary>
    public ReadOnlySpan<byte> Ready => _ready.Unread.Span;

    /// <summary>Removes the ready frames after they have been sent.</summary>
    public void Clear() => _ready.Take(_ready.Length);

    /// <summary>Drops the ready frames and all later frames.</summary>
    public void Close()
    {
        _isClosed = true;
        _ready.Dispose();
    }

    /// <summary>Applies the client's settings for header blocks; null leaves a setting unchanged.</summary>
    /// <param name="tableBytes">Limit of the client's HPACK table for our headers. We never use the table, but a limit below 4,096 bytes must be confirmed with
    /// a size update (RFC 7541, section 4.2).</param>
    /// <param name="maxListBytes">Largest header list that the client accepts.</param>
    public void Adopt(uint? tableBytes, uint? maxListBytes)
    {
        if (tableBytes < _tableBytes)
        {
            (_tableBytes, _mustEmptyTable) = (0, true);        // stays 0, which is below any later limit
        }

        _maxListBytes = maxListBytes ?? _maxListBytes;
    }

    /// <summary>Whether a header block is within the client's size limit.</summary>
    public bool MayWrite(ReadOnlySpan<byte> block)
    {
        if ((long)block.Length * MaxListBytesPerByte <= _maxListBytes)
        {
            return true;
        }

        var (decoder, bytes) = (new HpackDecoder(), 0L);
        while (decoder.Read(ref block, out var field) == HpackRead.Field)
        {
            bytes += field.Size;
        }

        return bytes <= _maxListBytes;
    }

    public void Write(FrameType type, FrameFlags flags, int stream, ReadOnlySpan<byte> payload)
    {
        if (_isClosed)
        {
            return;
        }

        var frame = _ready.Next(FrameHead.Bytes + payload.Length);
        new FrameHead(payload.Length, type, flags, stream).Write(frame);
        payload.CopyTo(frame[FrameHead.Bytes..]);
    }

    /// <summary>Writes a header block as HEADERS and, if it is long, CONTINUATION.</summary>
    public void WriteBlock(int stream, ReadOnlySpan<byte> block, FrameFlags flags)
    {
        if (_mustEmptyTable)
        {
            _mustEmptyTable = false;
            block = (byte[])[EmptyTable, .. block];
        }

        for (var type = FrameType.Headers; ; type = FrameType.Continuation, flags = FrameFlags.None)
        {
            var part = block[..Math.Min(block.Length, FrameHead.MaxPayload)];
            block = block[part.Length..];
            Write(type, flags | (block.IsEmpty ? FrameFlags.EndHeaders : FrameFlags.None), stream, part);
            if (block.IsEmpty)
            {
                return;
            }
        }
    }

    public void WriteReset(int stream, Http2Error error)
    {
        _resets ??= new int[RememberedResets];
        _resets[_resetsWritten++ % RememberedResets] = stream;
        WriteNumber(FrameType.Reset, stream, (int)error);
    }

    /// <summary>Whether this server reset a stream, so that frames the client sent earlier may still arrive.</summary>
    public bool WasReset(int stream) => _resets.AsSpan().Contains(stream);

    public void WriteWindowUpdate(int stream, int bytes) => WriteNumber(FrameType.WindowUpdate, stream, bytes);

    public void WriteSettings(params ReadOnlySpan<(Http2Setting Setting, uint Value)> settings)
    {
        var payload = new byte[6 * settings.Length];
        for (var i = 0; i < settings.Length; i++)
        {
            BinaryPrimitives.WriteUInt16BigEndian(payload.AsSpan(6 * i), (ushort)settings[i].Setting);
            BinaryPrimitives.WriteUInt32BigEndian(payload.AsSpan((6 * i) + 2), settings[i].Value);
        }

        Write(FrameType.Settings, FrameFlags.None, 0, payload);
    }

    public void WriteGoAway(int lastStream, Http2Error error, string text)
    {
        var payload = new byte[8 + text.Length];
        BinaryPrimitives.WriteInt32BigEndian(payload, lastStream);
        BinaryPrimitives.WriteInt32BigEndian(payload.AsSpan(4), (int)error);
        Encoding.ASCII.GetBytes(text, payload.AsSpan(8));
        Write(FrameType.GoAway, FrameFlags.None, 0, payload);
    }

    private void WriteNumber(FrameType type, int stream, int number)
    {
        Span<byte> payload = stackalloc byte[4];
        BinaryPrimitives.WriteInt32BigEndian(payload, number);
        Write(type, FrameFlags.None, stream, payload);
    }
}
