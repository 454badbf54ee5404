using System.Buffers;
using System.Buffers.Binary;

namespace Kv.Gateway.Http2.Calls;

/// <summary>The five bytes before each message of a gRPC stream.</summary>
/// <remarks><code>
///  offset  size  field
///       0     1  flag: 1 for a compressed message
///       1     4  length of the message
/// </code></remarks>
/// <param name="Length">Bytes that follow.</param>
internal readonly record struct MessagePrefix(byte Flag, uint Length)
{
    public const int Bytes = 5;

    /// <summary>Reads a prefix; false when fewer than five bytes are there.</summary>
    public static bool TryRead(in ReadOnlySequence<byte> data, out MessagePrefix prefix)
    {
        prefix = default;
        if (data.Length < Bytes)
        {
            return false;
        }

        Span<byte> bytes = stackalloc byte[Bytes];
        data.Slice(0, Bytes).CopyTo(bytes);
        prefix = new MessagePrefix(bytes[0], BinaryPrimitives.ReadUInt32BigEndian(bytes[1..]));
        return true;
    }
}
