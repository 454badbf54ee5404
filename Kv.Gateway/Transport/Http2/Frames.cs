using System.Buffers;
using System.Buffers.Binary;

namespace Kv.Gateway.Http2;

/// <summary>Types of HTTP/2 frames (RFC 9113, section 6).</summary>
internal enum FrameType : byte
{
    Data = 0,
    Headers = 1,
    Priority = 2,
    Reset = 3,
    Settings = 4,
    PushPromise = 5,
    Ping = 6,
    GoAway = 7,
    WindowUpdate = 8,
    Continuation = 9,
}

/// <summary>Flags of HTTP/2 frames; what a bit means depends on the type.</summary>
[Flags]
internal enum FrameFlags : byte
{
    None = 0,

    /// <summary>Of DATA and HEADERS: the sender's last frame of the stream.</summary>
    EndStream = 1,

    /// <summary>Of SETTINGS and PING: an acknowledgement.</summary>
    Ack = EndStream,

    /// <summary>Of HEADERS and CONTINUATION: no CONTINUATION follows.</summary>
    EndHeaders = 4,

    Padded = 8,

    Priority = 0x20,
}

/// <summary>Settings of either side (RFC 9113, section 6.5.2).</summary>
internal enum Http2Setting : ushort
{
    HeaderTableSize = 1,
    EnablePush = 2,
    MaxConcurrentStreams = 3,
    InitialWindowSize = 4,
    MaxFrameSize = 5,
    MaxHeaderListSize = 6,
}

/// <summary>Error codes of RST_STREAM and GOAWAY (RFC 9113, section 7).</summary>
internal enum Http2Error
{
    None = 0,
    Protocol = 1,
    Internal = 2,
    FlowControl = 3,
    StreamClosed = 5,
    FrameSize = 6,
    RefusedStream = 7,
    Cancel = 8,
    Compression = 9,
    EnhanceYourCalm = 11,
}

/// <summary>A protocol error by the client, which ends the connection with GOAWAY.</summary>
internal sealed class Http2ConnectionException(Http2Error error, string message) : Exception(message)
{
    public Http2Error Error { get; } = error;

    /// <summary>Throws a connection error unless a frame meets a condition.</summary>
    public static void ThrowUnless(bool isKept, Http2Error error)
    {
        if (!isKept)
        {
            throw new Http2ConnectionException(error, "malformed frame");
        }
    }
}

/// <summary>The nine bytes before a frame's payload (RFC 9113, section 4.1).</summary>
/// <remarks><code>
///  offset  size  field
///       0     3  length of the payload
///       3     1  type
///       4     1  flags
///       5     4  stream, 0 for the connection; the highest bit is not used
/// </code></remarks>
/// <param name="Length">Bytes of the payload.</param>
/// <param name="Type">What the frame is.</param>
/// <param name="Stream">The stream it belongs to.</param>
internal readonly record struct FrameHead(int Length, FrameType Type, FrameFlags Flags, int Stream)
{
    public const int Bytes = 9;

    /// <summary>The largest payload that either side sends: the default of SETTINGS_MAX_FRAME_SIZE.</summary>
    public const int MaxPayload = 16 * 1024;

    /// <summary>Reads the head of the next frame; false when fewer than nine bytes are there.</summary>
    public static bool TryRead(in ReadOnlySequence<byte> buffer, out FrameHead head)
    {
        var first = buffer.FirstSpan;
        if (first.Length >= Bytes)
        {
            head = Read(first);
            return true;
        }

        if (buffer.Length < Bytes)
        {
            head = default;
            return false;
        }

        Span<byte> copy = stackalloc byte[Bytes];
        buffer.Slice(0, Bytes).CopyTo(copy);
        head = Read(copy);
        return true;
    }

    /// <summary>Writes the head into the first nine bytes of <paramref name="target"/>.</summary>
    public void Write(Span<byte> target)
    {
        BinaryPrimitives.WriteInt32BigEndian(target, (Length << 8) | (byte)Type);
        target[4] = (byte)Flags;
        BinaryPrimitives.WriteInt32BigEndian(target[5..], Stream);
    }

    private static FrameHead Read(ReadOnlySpan<byte> bytes)
    {
        var lengthAndType = BinaryPrimitives.ReadUInt32BigEndian(bytes);
        return new FrameHead(
            (int)(lengthAndType >> 8), (FrameType)(byte)lengthAndType, (FrameFlags)bytes[4], BinaryPrimitives.ReadInt32BigEndian(bytes[5..]) & int.MaxValue);
    }
}
