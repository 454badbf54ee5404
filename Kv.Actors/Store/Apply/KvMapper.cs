using System.Runtime.InteropServices;
using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Mvccpb;

namespace Kv.Actors.Apply;

/// <summary>Maps the client API's messages to the store's types and back, without copying bytes where possible.</summary>
public static class KvMapper
{
    /// <summary>Returns the array behind <paramref name="bytes"/>, or a copy where it is part of a larger one.</summary>
    /// <remarks>A parsed message owns its arrays exclusively and a ByteString is immutable, so taking over the array is safe.</remarks>
    public static byte[] Take(ByteString bytes)
    {
        ArgumentNullException.ThrowIfNull(bytes);
        return MemoryMarshal.TryGetArray(bytes.Memory, out var segment)
            && segment is { Offset: 0, Array: { } array } && segment.Count == array.Length
            ? array
            : bytes.ToByteArray();
    }

    /// <summary>Wraps <paramref name="bytes"/>, which must not be modified afterwards, as a ByteString without copying them.</summary>
    public static ByteString Wrap(ReadOnlyMemory<byte> bytes)
    {
        return bytes.Length == 0 ? ByteString.Empty : UnsafeByteOperations.UnsafeWrap(bytes);
    }

    /// <summary>The range that <c>key</c> and <c>range_end</c> select.</summary>
    public static KeyRange RangeOf(ByteString key, ByteString rangeEnd)
    {
        ArgumentNullException.ThrowIfNull(rangeEnd);
        return new KeyRange(Take(key), rangeEnd.IsEmpty ? null : Take(rangeEnd));
    }

    /// <summary>Converts a key version to a message that shares its bytes.</summary>
    public static KeyValue ToKeyValue(KeyVersion version, bool keysOnly = false)
    {
        ArgumentNullException.ThrowIfNull(version);
        return ToKeyValue(version, keysOnly ? ByteString.Empty : Wrap(version.ReadValue()));
    }

    /// <summary>Converts a version that the open write at a revision has replaced or deleted.</summary>
    /// <returns>Null if its value is lost.</returns>
    internal static KeyValue? ToPrevious(KeyVersion version, long revision) =>
        version.TryReadValue(out var value, supersededAt: revision) ? ToKeyValue(version, Wrap(value)) : null;

    private static KeyValue ToKeyValue(KeyVersion version, ByteString value) => new()
    {
        Key = Wrap(version.Key),
        CreateRevision = version.CreateRevision,
        ModRevision = version.ModRevision,
        Version = version.Version,
        Value = value,
        Lease = version.Lease.Value,
    };

    /// <summary>Converts a range request to a query. Undefined sort numbers, which validation refuses, count as no order and the key.</summary>
    public static RangeQuery QueryOf(RangeRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        var order = (RangeOrder)(int)request.SortOrder;
        var target = (RangeTarget)(int)request.SortTarget;
        return new RangeQuery(RangeOf(request.Key, request.RangeEnd))
        {
            Revision = request.Revision,
            Limit = request.Limit,
            Order = order is RangeOrder.Ascend or RangeOrder.Descend ? order : RangeOrder.None,
            Target = target is > RangeTarget.Key and <= RangeTarget.Value ? target : RangeTarget.Key,
            CountOnly = request.CountOnly,
            MinModRevision = request.MinModRevision,
            MaxModRevision = request.MaxModRevision,
            MinCreateRevision = request.MinCreateRevision,
            MaxCreateRevision = request.MaxCreateRevision,
        };
    }

    /// <summary>Creates the response to a put at a revision, optionally with the previous version. The header holds only the revision.</summary>
    public static PutResponse ToResponse(long revision, KeyVersion? previous) => new()
    {
        Header = new ResponseHeader { Revision = revision },
        PrevKv = previous is null ? null : ToKeyValue(previous),
    };

    /// <summary>Converts a range's result to a message; the header holds the revision only.</summary>
    public static RangeResponse ToResponse(RangeResult result, bool keysOnly)
    {
        ArgumentNullException.ThrowIfNull(result);
        var response = new RangeResponse
        {
            Header = new ResponseHeader { Revision = result.Revision },
            Count = result.Count,
            More = result.More,
        };
        if (!keysOnly)
        {
            ValuePrefetch.Begin(result.Kvs);
        }

        response.Kvs.Capacity = result.Kvs.Length;
        foreach (var kv in result.Kvs)
        {
            response.Kvs.Add(ToKeyValue(kv, keysOnly));
        }

        return response;
    }
}
