using Google.Protobuf;
using Kv.Actors.Apply;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Tenants.Scheduling;

namespace Kv.Actors.Admission;

/// <summary>The work of a request in a state, by its live keys. Both branches of a transaction count. O(log n) for each range.</summary>
/// <param name="FirstKey">Empty for a request without keys.</param>
/// <param name="Bytes">The keys and values of its puts, or the expected size of a read's response.</param>
/// <param name="ScannedKeys">The keys that its reads and comparisons of ranges visit.</param>
/// <param name="ScratchBytes">The memory of its sorts and of its reads at old revisions.</param>
internal readonly record struct Demand(
    ReadOnlyMemory<byte> FirstKey, long Puts = 0, long Bytes = 0, long ScannedKeys = 0, long DeletedKeys = 0, long ScratchBytes = 0)
{
    private const int SmallKeys = 256, SmallResponseBytes = 8 * 1024, SmallScratchBytes = 256 * 1024;

    /// <summary>Whether a read waits for room among the member's large reads.</summary>
    public bool IsLarge { get; init; } = ScannedKeys > SmallKeys || ScratchBytes > SmallScratchBytes;

    /// <summary>The memory that its reads take until the response is built.</summary>
    public long MemoryBytes => (ScannedKeys * sizeof(long)) + ScratchBytes;

    public TimeSpan ReadWeight => RequestWeight.OfRead(ScannedKeys, Bytes);

    public TimeSpan WriteWeight => RequestWeight.OfWrite(Puts, Bytes, ScannedKeys + DeletedKeys);

    /// <summary>Whether a response holds room until it is sent.</summary>
    public static bool IsLargeResponse(long bytes) => bytes > SmallResponseBytes;

    public static Demand Of(MvccRoot keys, InternalRaftRequest request) => request.BodyCase switch
    {
        InternalRaftRequest.BodyOneofCase.Put => Of(request.Put),
        InternalRaftRequest.BodyOneofCase.DeleteRange => Of(keys, request.DeleteRange),
        InternalRaftRequest.BodyOneofCase.Txn => Of(keys, request.Txn),
        _ => default,
    };

    public static Demand Of(MvccRoot keys, RangeRequest range)
    {
        if (range.RangeEnd.IsEmpty || range is { CountOnly: true, Revision: <= 0 })
        {
            return new Demand(range.Key.Memory);
        }

        var query = KvMapper.QueryOf(range);
        var live = keys.Count(query.Keys);
        var stopsAtLimit = query is { Limit: > 0, Revision: <= 0, HasBounds: false } && (query.IsNaturalOrder || query.Target == RangeTarget.Key);
        var scratchBytes = query.CountOnly ? 0 : RangeReader.ScratchBytesOf(query, live, keys.CurrentRevision, keys.History);
        var demand = new Demand(range.Key.Memory, ScannedKeys: stopsAtLimit ? Math.Min(live, query.Limit) : live, ScratchBytes: scratchBytes);
        return demand with { IsLarge = demand.IsLarge || query.Target == RangeTarget.Value };          // a few values can be megabytes
    }

    public static Demand Of(MvccRoot keys, TxnRequest txn)
    {
        Demand sum = default;
        foreach (var compare in txn.Compare)
        {
            sum = sum.Plus(new Demand(compare.Key.Memory, ScannedKeys: Count(keys, compare.Key, compare.RangeEnd)));
        }

        foreach (var operation in txn.Success.Concat(txn.Failure))
        {
            sum = sum.Plus(Of(keys, operation));
        }

        return sum;
    }

    private static Demand Of(MvccRoot keys, RequestOp operation) => operation.RequestCase switch
    {
        RequestOp.RequestOneofCase.RequestPut => Of(operation.RequestPut),
        RequestOp.RequestOneofCase.RequestRange => Of(keys, operation.RequestRange),
        RequestOp.RequestOneofCase.RequestDeleteRange => Of(keys, operation.RequestDeleteRange),
        RequestOp.RequestOneofCase.RequestTxn => Of(keys, operation.RequestTxn),
        _ => default,
    };

    private static Demand Of(PutRequest put) => new(put.Key.Memory, Puts: 1, Bytes: put.Key.Length + put.Value.Length);

    private static Demand Of(MvccRoot keys, DeleteRangeRequest delete) => new(delete.Key.Memory, DeletedKeys: Count(keys, delete.Key, delete.RangeEnd));

    private static long Count(MvccRoot keys, ByteString key, ByteString end) => end.IsEmpty ? 0 : keys.Count(KvMapper.RangeOf(key, end));

    private Demand Plus(Demand other)
    {
        var sum = new Demand(
            FirstKey.IsEmpty ? other.FirstKey : FirstKey,
            Puts + other.Puts, Bytes + other.Bytes, ScannedKeys + other.ScannedKeys, DeletedKeys + other.DeletedKeys, ScratchBytes + other.ScratchBytes);
        return sum with { IsLarge = sum.IsLarge || IsLarge || other.IsLarge };
    }
}
