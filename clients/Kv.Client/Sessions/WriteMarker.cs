using System.Security.Cryptography;
using Google.Protobuf;
using Google.Protobuf.Collections;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Mvccpb;

namespace Kv.Client.Sessions;

/// <summary>A key whose version counts the transactions that have used it, one at a time, and whose value is the outcome of the latest one.</summary>
/// <remarks><code>
///   if    version(marker) = writes
///   then  txn { if …  then …, put marker id 1  else …, put marker id 0 }
///   else  get marker                                          it was applied before: here is its outcome
/// </code>
/// The id is random and new for each transaction, so that another user who may write markers cannot make one seem applied.
/// </remarks>
internal sealed class WriteMarker
{
    /// <summary>
    /// The number of operations in a branch that leaves no room for the marker. A server accepts 128 in a transaction, and in a nested one only what remains of
    /// that.
    /// </summary>
    private const int FullBranch = 127;

    private readonly byte[] _id = RandomNumberGenerator.GetBytes(16);
    private readonly long _writes;

    /// <summary>A marker that is not written yet.</summary>
    public WriteMarker(KvLease lease, KvBytes key)
        : this(lease, key.ToProto(), 0)
    {
    }

    private WriteMarker(KvLease lease, ByteString key, long writes) => (Lease, Key, _writes) = (lease, key, writes);

    /// <summary>The lease that it is attached to.</summary>
    public KvLease Lease { get; }

    /// <summary>Its key.</summary>
    public ByteString Key { get; }

    /// <summary>The marker for the next transaction, once the outcome of this one is known.</summary>
    public WriteMarker Next() => new(Lease, Key, _writes + 1);

    /// <summary>Wraps a transaction so that it is applied once at most.</summary>
    public TxnRequest Guard(TxnRequest transaction)
    {
        var marked = new TxnRequest
        {
            Compare = { transaction.Compare },
            Success = { Fit(transaction.Success), Put(1) },
            Failure = { Fit(transaction.Failure), Put(0) },
        };
        return new TxnRequest
        {
            Compare = { new Compare { Key = Key, Target = Compare.Types.CompareTarget.Version, Version = _writes } },
            Success = { new RequestOp { RequestTxn = marked } },
            Failure = { new RequestOp { RequestRange = new RangeRequest { Key = Key } } },
        };
    }

    /// <summary>The outcome of the guarded transaction; null when the marker is gone, and the session with it.</summary>
    public KvOutcome? Read(TxnResponse response) => response.Succeeded
        ? new KvOutcome(response.Responses[0].ResponseTxn.Succeeded, response.Header.Revision)
        : Read(response.Responses[0].ResponseRange.Kvs);

    /// <summary>Reads the outcome from the marker; null if the marker does not have it.</summary>
    public KvOutcome? Read(RepeatedField<KeyValue> marker) =>
        marker.Count == 1 && marker[0].Version == _writes + 1 && marker[0].Value.Span is [.. var id, var outcome] && id.SequenceEqual(_id)
            ? new KvOutcome(outcome == 1, marker[0].ModRevision)
            : null;

    /// <summary>Splits a full branch into two consecutive nested transactions with half of its operations each.</summary>
    private static IEnumerable<RequestOp> Fit(RepeatedField<RequestOp> branch) => branch.Count < FullBranch
        ? branch
        : branch.Chunk((branch.Count + 1) / 2).Select(static half => new RequestOp { RequestTxn = new TxnRequest { Success = { half } } });

    private RequestOp Put(byte outcome) =>
        new() { RequestPut = new PutRequest { Key = Key, Value = ByteString.CopyFrom([.. _id, outcome]), Lease = Lease.Id } };
}
