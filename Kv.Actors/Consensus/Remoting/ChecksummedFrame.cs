using System.Buffers.Binary;
using Kv.Persistence.Io;

namespace Kv.Actors.Remoting;

/// <summary>Frames the messages of a <see cref="ChecksummedStream"/>.</summary>
/// <remarks>
/// The head has its own checksum, so a reader never waits or allocates for a damaged length. That checksum continues the previous head's, so a frame that
/// is lost, repeated or out of order is a mismatch too. All fields are little-endian.
/// <code>
///  offset  size  field
///       0     4  length        0 is a keep-alive. The highest bit is set, so that a reader of PeerFrame refuses the frame
///       4     4  message crc   CRC-32C of the message
///       8     4  head crc      CRC-32C of bytes 0..8, seeded with the previous frame's head crc, or 0 in a stream's first frame
///      12     n  message       as in PeerFrame
/// </code>
/// </remarks>
internal static class ChecksummedFrame
{
    /// <summary>The size of the head.</summary>
    public const int HeadBytes = 12;

    private const int MessageCrcOffset = 4, HeadCrcOffset = 8;
    private const int FormatBit = int.MinValue;

    /// <summary>Writes the length before a message. <see cref="Seal"/> adds the checksums.</summary>
    public static void WriteLength(Span<byte> head, int length) => BinaryPrimitives.WriteInt32LittleEndian(head, length | FormatBit);

    /// <summary>Writes the checksums of consecutive frames.</summary>
    /// <param name="frames">Whole frames with their lengths and messages.</param>
    /// <param name="previousCrc">The head checksum of the frame before them in the stream.</param>
    /// <returns>The head checksum of the last frame.</returns>
    public static uint Seal(Span<byte> frames, uint previousCrc)
    {
        while (!frames.IsEmpty)
        {
            var length = ReadLength(frames);
            var messageCrc = Crc32C.Compute(frames.Slice(HeadBytes, length));
            BinaryPrimitives.WriteUInt32LittleEndian(frames[MessageCrcOffset..], messageCrc);
            previousCrc = Crc32C.Append(previousCrc, frames[..HeadCrcOffset]);
            BinaryPrimitives.WriteUInt32LittleEndian(frames[HeadCrcOffset..], previousCrc);
            frames = frames[(HeadBytes + length)..];
        }

        return previousCrc;
    }

    /// <summary>Converts consecutive frames to <see cref="PeerFrame"/>s in place, for a peer that knows no checksums.</summary>
    /// <returns>Their new size.</returns>
    public static int Strip(Span<byte> frames)
    {
        var written = 0;
        for (var read = 0; read < frames.Length;)
        {
            var length = ReadLength(frames[read..]);
            PeerFrame.WriteHead(frames[written..], length);
            frames.Slice(read + HeadBytes, length).CopyTo(frames[(written + PeerFrame.HeadBytes)..]);
            read += HeadBytes + length;
            written += PeerFrame.HeadBytes + length;
        }

        return written;
    }

    /// <summary>Reads a head; false if it does not match its checksum.</summary>
    /// <param name="source">At least <see cref="HeadBytes"/> bytes.</param>
    /// <param name="previousCrc">The head checksum of the frame before it in the stream.</param>
    /// <param name="head">The head's fields.</param>
    public static bool TryReadHead(ReadOnlySpan<byte> source, uint previousCrc, out FrameHead head)
    {
        var messageCrc = BinaryPrimitives.ReadUInt32LittleEndian(source[MessageCrcOffset..]);
        var headCrc = BinaryPrimitives.ReadUInt32LittleEndian(source[HeadCrcOffset..]);
        head = new FrameHead(ReadLength(source), messageCrc, headCrc);
        return headCrc == Crc32C.Append(previousCrc, source[..HeadCrcOffset]);
    }

    private static int ReadLength(ReadOnlySpan<byte> head) => BinaryPrimitives.ReadInt32LittleEndian(head) & ~FormatBit;
}

/// <summary>The fields before a message. Both checksums are 0 in a <see cref="PeerFrame"/>.</summary>
internal readonly record struct FrameHead(int Length, uint MessageCrc, uint HeadCrc);
