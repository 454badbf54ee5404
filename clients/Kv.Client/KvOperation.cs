using Kv.Actors.Protos.Etcdserverpb;
using Kv.Client.Connections;

namespace Kv.Client;

/// <summary>A read or a change inside a transaction.</summary>
/// <example><code>
/// // Moves an order, and fails if somebody else has moved it.
/// await kv.Transaction()
///     .If(KvCondition.Exists("open/17"))
///     .Then(KvOperation.Delete("open/17"), KvOperation.Put("done/17", text))
///     .Else(KvOperation.Get("done/17"), KvOperation.Nested(kv.Transaction().If(KvCondition.Missing("lost")).Then(KvOperation.Put("lost", "17"))))
///     .CommitAsync();
/// </code></example>
public sealed class KvOperation
{
    private KvOperation(RequestOp proto) => Proto = proto;

    internal RequestOp Proto { get; }

    /// <summary>Reads a key or a range.</summary>
    public static KvOperation Get(KvRange keys, KvReadOptions? options = null) =>
        new(new RequestOp { RequestRange = (options ?? KvReadOptions.Default).ToRequest(keys) });

    /// <summary>Writes a key.</summary>
    /// <param name="value">Its new value.</param>
    /// <param name="lease">The lease that the key belongs to; null for none.</param>
    /// <param name="returnPrevious">Whether the result contains the previous entry.</param>
    public static KvOperation Put(KvBytes key, KvBytes value, KvLease? lease = null, bool returnPrevious = false) =>
        new(new RequestOp { RequestPut = PutRequestOf(key, value, lease, returnPrevious) });

    /// <summary>Deletes a key or a range.</summary>
    /// <param name="returnPrevious">Whether the result contains the deleted entries.</param>
    public static KvOperation Delete(KvRange keys, bool returnPrevious = false) =>
        new(
            new RequestOp
            {
                RequestDeleteRange = new DeleteRangeRequest { Key = keys.Start.ToProto(), RangeEnd = keys.End.ToProto(), PrevKv = returnPrevious },
            });

    /// <summary>Executes a nested transaction.</summary>
    public static KvOperation Nested(KvTransaction transaction)
    {
        ArgumentNullException.ThrowIfNull(transaction);
        return new(new RequestOp { RequestTxn = transaction.Request });
    }

    /// <summary>The operation as text, such as <c>Put leader = me</c>.</summary>
    public override string ToString() => RequestText.Of(Proto);

    internal static PutRequest PutRequestOf(KvBytes key, KvBytes value, KvLease? lease, bool returnPrevious = false) =>
        new() { Key = key.ToProto(), Value = value.ToProto(), Lease = lease?.Id ?? 0, PrevKv = returnPrevious };
}
