using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Raft;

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

    /// <summary>Like <see cref="Read"/>, but the value of a large put stays in <paramref name="data"/>, which must never change.</summary>
    /// <remarks>A copy would fault in new pages on the thread that all other requests wait for.</remarks>
    public static InternalRaftRequest ReadInPlace(ReadOnlyMemory<byte> data)
    {
        // Members encode fields in the order of their numbers, so a put begins with its key and its value.
        var outer = new ProtoReader(data);
        if (data.Length < ValueSegments.LargeValueBytes || outer.NextField() != InternalRaftRequest.PutFieldNumber)
        {
            return Read(data);
        }

        var inner = new ProtoReader(outer.Bytes());
        if (inner.NextField() != PutRequest.KeyFieldNumber || !inner.HasBytes)
        {
            return Read(data);
        }

        var key = inner.Bytes();
        if (inner.NextField() != PutRequest.ValueFieldNumber || !inner.HasBytes)
        {
            return Read(data);
        }

        var put = new PutRequest { Key = ByteString.CopyFrom(key.Span), Value = UnsafeByteOperations.UnsafeWrap(inner.Bytes()) };
        put.MergeFrom(inner.Rest.Span);
        var request = Parse(outer.Rest);
        request.Put = put;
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
