using System.Buffers.Binary;

namespace Kv.Actors.Remoting;

/// <summary>Frames messages in a stream between members with a length prefix.</summary>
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

    /// <summary>An empty frame, sent as a keep-alive.</summary>
    public static readonly ReadOnlyMemory<byte> Empty = new byte[HeadBytes];

    /// <summary>Writes the length before a message.</summary>
    public static void WriteHead(Span<byte> destination, int length) => BinaryPrimitives.WriteInt32LittleEndian(destination, length);

    /// <summary>The length of the message that follows.</summary>
    /// <exception cref="InvalidDataException">The length exceeds the limit.</exception>
    public static int ReadHead(ReadOnlySpan<byte> source, int maxBytes) =>
        BinaryPrimitives.ReadInt32LittleEndian(source) is >= 0 and var length && length <= maxBytes
            ? length
            : throw new InvalidDataException($"a message of {BinaryPrimitives.ReadUInt32LittleEndian(source)} bytes exceeds the limit of {maxBytes}");
}
