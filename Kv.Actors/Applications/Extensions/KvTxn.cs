using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Extensions;

/// <summary>A transaction: if every condition is true, all its writes are made at one revision, otherwise none.</summary>
/// <example><code>
/// await kv.CommitAsync(new KvTxn().IfMissing("lock").Put("lock", "mine"));
/// var paid = await kv.CommitAsync(new KvTxn().IfValue("orders/17", "open").Put("orders/17", "paid"));
/// Console.WriteLine(paid.Succeeded ? $"paid at revision {paid.Revision}" : "it was not open");
/// </code></example>
public sealed class KvTxn
{
    /// <summary>The request that is replicated.</summary>
    internal TxnRequest Request { get; init; } = new();

    /// <summary>Adds the condition that a key does not exist.</summary>
    public KvTxn IfMissing(KvBytes key) => IfUnchanged(key, 0);

    /// <summary>Adds the condition that a key was last changed at a revision (<see cref="KvEntry.ModRevision"/>); 0 means that it does not exist.</summary>
    public KvTxn IfUnchanged(KvBytes key, long modRevision) =>
        If(new Compare { Key = Of(key), Target = Compare.Types.CompareTarget.Mod, Result = Compare.Types.CompareResult.Equal, ModRevision = modRevision });

    /// <summary>Adds the condition that a key exists and has this value.</summary>
    public KvTxn IfValue(KvBytes key, KvBytes value) =>
        If(new Compare { Key = Of(key), Target = Compare.Types.CompareTarget.Value, Result = Compare.Types.CompareResult.Equal, Value = Of(value) });

    /// <summary>Sets a key. A key may be set once in a transaction.</summary>
    /// <param name="key">The key; not empty.</param>
    /// <param name="lease">The lease that the key belongs to; none by default.</param>
    public KvTxn Put(KvBytes key, KvBytes value, LeaseId lease = default) =>
        Do(new RequestOp { RequestPut = new PutRequest { Key = Of(key), Value = Of(value), Lease = lease.Value } });

    /// <summary>Deletes a key, if it exists.</summary>
    public KvTxn Delete(KvBytes key) => Do(new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = Of(key) } });

    /// <summary>Deletes all keys of a range.</summary>
    public KvTxn Delete(KeyRange range) => Do(new RequestOp
    {
        RequestDeleteRange = new DeleteRangeRequest { Key = ByteString.CopyFrom(range.Key), RangeEnd = ByteString.CopyFrom(range.End ?? []) },
    });

    private static ByteString Of(KvBytes bytes) => ByteString.CopyFrom(bytes.Span);

    private KvTxn If(Compare compare)
    {
        Request.Compare.Add(compare);
        return this;
    }

    private KvTxn Do(RequestOp write)
    {
        Request.Success.Add(write);
        return this;
    }
}

/// <summary>The outcome of a <see cref="KvTxn"/>.</summary>
/// <param name="Succeeded">Whether all conditions were true, so that the writes were made.</param>
/// <param name="Revision">The store's revision after it.</param>
public readonly record struct KvTxnResult(bool Succeeded, long Revision);
