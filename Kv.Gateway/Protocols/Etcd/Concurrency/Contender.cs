using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Gateway.Concurrency;

/// <summary>
/// One lease's place in the queue for a lock or an election. Builds the transactions that enter, check and leave the queue, and evaluates their responses.
/// </summary>
/// <remarks>
/// Keys have the same layout as in etcd's client libraries, so all clients share one queue: NAME/LEASE with the lease id in hexadecimal, attached to that
/// lease. The oldest key under NAME/ is the owner. Every other key waits for its predecessor, so a deletion wakes only one waiter.
/// <code>
///  lock "m"           m/1f4      m/258              m/2bc
///  created at         20         21                 25
///                     owns       waits for m/1f4    waits for m/258
/// </code>
/// It has no clock, thread or node: the caller executes the transactions.
/// </remarks>
/// <param name="name">Name of the lock or election; may be empty.</param>
/// <param name="lease">The lease that the key is attached to.</param>
internal sealed class Contender(ByteString name, long lease)
{
    /// <summary>The key: the place in the queue.</summary>
    public ByteString Key { get; } = ByteString.CopyFrom([.. name.Span, .. LockKeys.SuffixOf(new LeaseId(lease))]);

    public long Lease => lease;

    /// <summary>Revision at which the key was created; 0 before <see cref="Entered"/>. A later owner always has a higher revision.</summary>
    public long Revision { get; private set; }

    /// <summary>Whether this contender created the key; otherwise an earlier call with the same lease did.</summary>
    public bool IsNew { get; private set; }

    /// <summary>Builds the range request for the owner: the oldest key under a name.</summary>
    public static RangeRequest OwnerOf(ByteString name) => new()
    {
        Key = ByteString.CopyFrom([.. name.Span, (byte)'/']),
        RangeEnd = ByteString.CopyFrom([.. name.Span, (byte)'/' + 1]),
        SortTarget = RangeRequest.Types.SortTarget.Create,
        SortOrder = RangeRequest.Types.SortOrder.Ascend,
        Limit = 1,
    };

    /// <summary>
    /// Creates the transaction that takes a place in the queue, or finds the one that this lease has, and reads the owner. Fails if
    /// the lease is gone.
    /// </summary>
    public TxnRequest Enter(ByteString value) => new()
    {
        Compare = { CreatedAt(0) },
        Success = { Put(value), Range(OwnerOf(name)) },
        Failure = { Range(new RangeRequest { Key = Key }), Range(OwnerOf(name)) },
    };

    /// <summary>Handles the response to <see cref="Enter"/>.</summary>
    /// <param name="entered">The response.</param>
    /// <param name="value">The key's value if it already existed; otherwise null.</param>
    /// <returns>Whether the contender is already the owner; otherwise it must <see cref="Check"/>.</returns>
    public bool Entered(TxnResponse entered, out ByteString? value)
    {
        IsNew = entered.Succeeded;
        var own = IsNew ? null : entered.Responses[0].ResponseRange.Kvs[0];
        Revision = own?.CreateRevision ?? entered.Header.Revision;
        value = own?.Value;
        return entered.Responses[1].ResponseRange.Kvs[0].CreateRevision == Revision;
    }

    /// <summary>
    /// Creates the transaction that checks whether the key still exists, which it does as long as its lease lives, and which key is
    /// before it.
    /// </summary>
    /// <remarks>One transaction, because two separate reads could grant the lock to a lease that expired between them (etcd issue 11456).</remarks>
    public TxnRequest Check()
    {
        var before = OwnerOf(name);
        (before.SortOrder, before.MaxCreateRevision, before.KeysOnly) = (RangeRequest.Types.SortOrder.Descend, Revision - 1, true);
        return new TxnRequest { Compare = { CreatedAt(Revision) }, Success = { Range(before) } };
    }

    /// <summary>Evaluates the response to <see cref="Check"/>.</summary>
    /// <param name="before">The key to wait for, if it has to wait.</param>
    public static Standing StandingOf(TxnResponse response, out ByteString? before)
    {
        before = response.Succeeded ? response.Responses[0].ResponseRange.Kvs.FirstOrDefault()?.Key : null;
        return !response.Succeeded ? Standing.Gone : before is null ? Standing.Owner : Standing.Waiting;
    }

    /// <summary>Leaves the queue; does nothing if the key was deleted or recreated meanwhile.</summary>
    public TxnRequest Leave() => Leave(Key, Revision);

    /// <summary>Removes a key if it is still the one created at a revision.</summary>
    public static TxnRequest Leave(ByteString key, long revision) => new()
    {
        Compare = { CreatedAt(key, revision) },
        Success = { new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = key } } },
    };

    /// <summary>Changes the value, unless the key was deleted or recreated meanwhile.</summary>
    public TxnRequest Proclaim(ByteString value) => Proclaim(Key, Revision, lease, value);

    /// <summary>Changes a key's value if it is still the one created at a revision.</summary>
    public static TxnRequest Proclaim(ByteString key, long revision, long lease, ByteString value) => new()
    {
        Compare = { CreatedAt(key, revision) },
        Success = { new RequestOp { RequestPut = new PutRequest { Key = key, Value = value, Lease = lease } } },
    };

    private static RequestOp Range(RangeRequest range) => new() { RequestRange = range };

    private static Compare CreatedAt(ByteString key, long revision) =>
        new() { Key = key, Target = Compare.Types.CompareTarget.Create, Result = Compare.Types.CompareResult.Equal, CreateRevision = revision };

    private RequestOp Put(ByteString value) => new() { RequestPut = new PutRequest { Key = Key, Value = value, Lease = lease } };

    private Compare CreatedAt(long revision) => CreatedAt(Key, revision);
}

/// <summary>Positions in the queue.</summary>
internal enum Standing
{
    /// <summary>First in the queue: holds the lock, or is the leader.</summary>
    Owner,

    /// <summary>Behind another contender.</summary>
    Waiting,

    /// <summary>Out of the queue: the lease has ended, or the key was deleted.</summary>
    Gone,
}
