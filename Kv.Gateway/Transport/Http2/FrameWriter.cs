using System.Buffers.Binary;
using System.Text;

namespace Kv.Gateway.Http2;

/// <summary>Collects the frames that leave a connection next, and keeps to the settings of its client that concern them.</summary>
/// <remarks>Not thread-safe: <see cref="Http2Output"/> holds its lock.</remarks>
internal sealed class FrameWriter
{
    /// <summary>Number of the latest resets that are remembered; frames that were under way at an older one are answered with another.</summary>
    private const int RememberedResets = 256;

    /// <summary>A byte of a header block stands for no more than so many of the list (RFC 9113, section 6.5.2), such as <c>:status: 200</c>.</summary>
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

    /// <summary>Removes what was ready, as it is sent.</summary>
    public void Clear() => _ready.Take(_ready.Length);

    /// <summary>Drops what is ready, and whatever comes.</summary>
    public void Close()
    {
        _isClosed = true;
        _ready.Dispose();
    }

    /// <summary>Takes the client's settings for header blocks; null for those that it does not change.</summary>
    /// <param name="tableBytes">Limit of the table that it keeps of our fields. There are none in it, but from 4,096 bytes down it has to be told that the table is smaller (RFC 7541, section 4.2).</param>
    /// <param name="maxListBytes">Size of the longest header list that it takes.</param>
    public void Adopt(uint? tableBytes, uint? maxListBytes)
    {
        if (tableBytes < _tableBytes)
        {
            (_tableBytes, _mustEmptyTable) = (0, true);        // stays 0, which is below any later limit
        }

        _maxListBytes = maxListBytes ?? _maxListBytes;
    }

    /// <summary>Whether the client takes a header block of that size.</summary>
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

    /// <summary>Writes a frame.</summary>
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

    /// <summary>Writes RST_STREAM.</summary>
    public void WriteReset(int stream, Http2Error error)
    {
        _resets ??= new int[RememberedResets];
        _resets[_resetsWritten++ % RememberedResets] = stream;
        WriteNumber(FrameType.Reset, stream, (int)error);
    }

    /// <summary>Whether a stream was reset from here, so that frames may come which the client sent before it knew.</summary>
    public bool WasReset(int stream) => _resets.AsSpan().Contains(stream);

    /// <summary>Writes WINDOW_UPDATE.</summary>
    public void WriteWindowUpdate(int stream, int bytes) => WriteNumber(FrameType.WindowUpdate, stream, bytes);

    /// <summary>Writes SETTINGS.</summary>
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

    /// <summary>Writes GOAWAY.</summary>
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
