using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Raft;
using Kv.Persistence.GarbageCollection;

namespace Kv.Actors.Replication;

/// <summary>Encodes requests in the log's format, and lets their values share the encoded bytes.</summary>
internal static class RequestEncoder
{
    /// <summary>
    /// Encodes a request. If it consists mostly of values, it is written to <paramref name="memory"/>, and the request's values then refer to those bytes.
    /// </summary>
    /// <param name="request">The request, with its header complete.</param>
    /// <param name="memory">The memory that holds the store's values.</param>
    internal static ReadOnlyMemory<byte> Encode(InternalRaftRequest request, RequestMemory memory)
    {
        var size = request.CalculateSize();
        if (ValueBytes(request) < size / 2)
        {
            return LargeArrays.Allocate(request, static whole => whole.ToByteArray());
        }

        var bytes = memory.Reserve(size);
        request.WriteTo(bytes.Span);
        Share(request, bytes);
        return bytes;
    }

    /// <summary>Makes the values of a request slices of its encoded bytes, if those are in <see cref="RequestMemory"/>.</summary>
    internal static void Share(InternalRaftRequest request, ReadOnlyMemory<byte> encoded)
    {
        if (request.BodyCase is not (InternalRaftRequest.BodyOneofCase.Put or InternalRaftRequest.BodyOneofCase.Txn) || !RequestMemory.TryFind(encoded, out _))
        {
            return;
        }

        var reader = new ProtoReader(encoded);
        while (reader.NextField() is > 0 and var field)
        {
            switch (field)
            {
                case InternalRaftRequest.PutFieldNumber when request.Put is { } put: Share(put, reader.Bytes()); break;
                case InternalRaftRequest.TxnFieldNumber when request.Txn is { } txn: Share(txn, reader.Bytes()); break;
                default: reader.Skip(); break;
            }
        }
    }

    private static void Share(TxnRequest txn, ReadOnlyMemory<byte> encoded)
    {
        var (success, failure) = (0, 0);
        var reader = new ProtoReader(encoded);
        while (reader.NextField() is > 0 and var field)
        {
            switch (field)
            {
                case TxnRequest.SuccessFieldNumber when success < txn.Success.Count: Share(txn.Success[success++], reader.Bytes()); break;
                case TxnRequest.FailureFieldNumber when failure < txn.Failure.Count: Share(txn.Failure[failure++], reader.Bytes()); break;
                default: reader.Skip(); break;
            }
        }
    }

    private static void Share(RequestOp operation, ReadOnlyMemory<byte> encoded)
    {
        var reader = new ProtoReader(encoded);
        while (reader.NextField() is > 0 and var field)
        {
            switch (field)
            {
                case RequestOp.RequestPutFieldNumber when operation.RequestPut is { } put: Share(put, reader.Bytes()); break;
                case RequestOp.RequestTxnFieldNumber when operation.RequestTxn is { } txn: Share(txn, reader.Bytes()); break;
                default: reader.Skip(); break;
            }
        }
    }

    private static void Share(PutRequest put, ReadOnlyMemory<byte> encoded)
    {
        if (put.Value.Length < RequestMemory.MinValueBytes)
        {
            return;
        }

        var reader = new ProtoReader(encoded);
        while (reader.NextField() is > 0 and var field)
        {
            if (field != PutRequest.ValueFieldNumber)
            {
                reader.Skip();
                continue;
            }

            // Compare the bytes, so that the value cannot change, however the request was encoded.
            if (reader.Bytes() is var value && value.Span.SequenceEqual(put.Value.Span))
            {
                put.Value = UnsafeByteOperations.UnsafeWrap(value);
            }
        }
    }

    /// <summary>Counts the bytes of the values that are large enough to be shared instead of copied.</summary>
    private static long ValueBytes(InternalRaftRequest request) => request.BodyCase switch
    {
        InternalRaftRequest.BodyOneofCase.Put => ValueBytes(request.Put),
        InternalRaftRequest.BodyOneofCase.Txn => ValueBytes(request.Txn),
        _ => 0,
    };

    private static long ValueBytes(PutRequest put) => put.Value.Length < RequestMemory.MinValueBytes ? 0 : put.Value.Length;

    private static long ValueBytes(TxnRequest txn)
    {
        var bytes = 0L;
        for (var i = 0; i < txn.Success.Count; i++)
        {
            bytes += ValueBytes(txn.Success[i]);
        }

        for (var i = 0; i < txn.Failure.Count; i++)
        {
            bytes += ValueBytes(txn.Failure[i]);
        }

        return bytes;
    }

    private static long ValueBytes(RequestOp operation) => operation.RequestCase switch
    {
        RequestOp.RequestOneofCase.RequestPut => ValueBytes(operation.RequestPut),
        RequestOp.RequestOneofCase.RequestTxn => ValueBytes(operation.RequestTxn),
        _ => 0,
    };
}
