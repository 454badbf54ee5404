using System.Buffers.Binary;

namespace Kv.Actors.Remoting;

/// <summary>Frames messages in a stream between members: a length before each.</summary>
/// <remarks><code>
///  offset  size  field
///       0     4  length    little-endian; 0 is no message but a sign of life
///       4     n  message   PeerEnvelope of Protos/raft.proto, or what Akka.Remote has to say
/// </code></remarks>
internal static class PeerFrame
{
    /// <summary>Bytes before a message.</summary>
    public const int HeadBytes = 4;

    /// <summary>
    /// Size limit of a message, no matter what this member's own limits are: a request that another member has taken is in the log, and a member that
    /// did not take it from there could never take anything again.
    /// </summary>
    public const int MaxBytes = (1 << 30) + (1 << 20);

    /// <summary>An empty frame, sent as a keep-alive.</summary>
    public static readonly ReadOnlyMemory<byte> Empty = new byte[HeadBytes];

    /// <summary>Writes the length before a message.</summary>
    public static void WriteHead(Span<byte> destination, int length) => BinaryPrimitives.WriteInt32LittleEndian(destination, length);

    /// <summary>The length of the message that follows.</summary>
    /// <exception cref="InvalidDataException">No message is that long.</exception>
    public static int ReadHead(ReadOnlySpan<byte> source, int maxBytes) => BinaryPrimitives.ReadInt32LittleEndian(source) is >= 0 and var length && length <= maxBytes
        ? length
        : throw new InvalidDataException($"a message of {BinaryPrimitives.ReadUInt32LittleEndian(source)} bytes exceeds the limit of {maxBytes}");
}
