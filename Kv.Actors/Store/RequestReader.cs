using Google.Protobuf;
using Kv.Actors.Protos.Internal;

namespace Kv.Actors.Replication;

/// <summary>Decodes requests from the log.</summary>
internal static class RequestReader
{
    /// <summary>
    /// The maximum nesting depth. Protobuf's default of 100 is too low: gRPC clients may reach it before the log adds another level, and requests through the
    /// JSON gateway may exceed it.
    /// </summary>
    private const int MaxLevels = 1000;

    /// <exception cref="InvalidProtocolBufferException">The bytes are not a valid request.</exception>
    public static InternalRaftRequest Read(ReadOnlyMemory<byte> data)
    {
        var request = Parse(data);
        RequestEncoder.Share(request, data);
        return request;
    }

    private static InternalRaftRequest Parse(ReadOnlyMemory<byte> data)
    {
        try
        {
            return InternalRaftRequest.Parser.ParseFrom(data.Span);
        }
        catch (InvalidProtocolBufferException)
        {
            // Only a stream accepts limits, and it is slower.
            using var deep = CodedInputStream.CreateWithLimits(new MemoryStream(data.ToArray()), int.MaxValue, MaxLevels);
            return InternalRaftRequest.Parser.ParseFrom(deep);
        }
    }
}
