using System.Buffers.Binary;

namespace Kv.Actors.Remoting;

/// <summary>Frames messages with a length prefix, for peers that do not know <see cref="ChecksummedFrame"/>s.</summary>
/// <remarks><code>
///  offset  size  field
///       0     4  length    little-endian; 0 is a keep-alive without a message
///       4     n  message   PeerEnvelope of Protos/raft.proto, or a message of Akka.Remote
/// </code></remarks>
internal static class PeerFrame
{
    /// <summary>The size of the length prefix.</summary>
    public const int HeadBytes = 4;

    /// <summary>
    /// The size limit of a message. It does not depend on this member's request limit, because another member may have put a larger request into the log.
    /// A member that refused that entry could never receive later ones.
    /// </summary>
    public const int MaxBytes = (1 << 30) + (1 << 20);

    /// <summary>An empty frame. The receiver of Raft's messages sends it as a keep-alive in either format, and the other side does not parse it.</summary>
    public static readonly ReadOnlyMemory<byte> Empty = new byte[HeadBytes];

    /// <summary>Writes the length before a message.</summary>
    public static void WriteHead(Span<byte> destination, int length) => BinaryPrimitives.WriteInt32LittleEndian(destination, length);

    /// <summary>Reads the length of the message that follows. The caller checks its range.</summary>
    public static FrameHead ReadHead(ReadOnlySpan<byte> source) => new(BinaryPrimitives.ReadInt32LittleEndian(source), MessageCrc: 0, HeadCrc: 0);
}
