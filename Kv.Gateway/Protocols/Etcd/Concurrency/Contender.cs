using System.Globalization;
using Google.Protobuf;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Gateway.Concurrency;

/// <summary>One lease's place in the queue for a lock or an election: the transactions that take, check and leave it, and their evaluation.</summary>
/// <remarks>
/// Keys are laid out as by etcd's own clients, so that all wait in one line: NAME/LEASE with the lease in hexadecimal, bound to that lease.
/// Of all keys under NAME/ the one created first owns; each other waits for the one created before it, so that one departure wakes one.
/// <code>
///  lock "m"           m/1f4      m/258              m/2bc
///  created at         20         21                 25
///                     owns       waits for m/1f4    waits for m/258
/// </code>
/// It has no clock, thread or node: the caller executes the transactions.
/// </remarks>
/// <param name="name">Of the lock or election; may be empty.</param>
/// <param name="lease">What the key is bound to.</param>
internal sealed class Contender(ByteString name, long lease)
{
    /// <summary>The key: the place in the queue.</summary>
    public ByteString Key { get; } = ByteString.CopyFrom([.. name.Span, (byte)'/', .. System.Text.Encoding.ASCII.GetBytes(Hex(lease))]);

    /// <summary>The lease.</summary>
    public long Lease => lease;

    /// <summary>Revision at which the key was created; 0 before <see cref="Entered"/>. Of two owners the later one has the higher one.</summary>
    public long Revision { get; private set; }

    /// <summary>Whether this contender created the key; otherwise an earlier call with the same lease did.</summary>
    public bool IsNew { get; private set; }

    /// <summary>Reads the key created first under a name, which is that of the owner.</summary>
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

    /// <summary>Handles the answer to <see cref="Enter"/>.</summary>
    /// <param name="entered">The answer.</param>
    /// <param name="value">What the key held if it was there before; null if it was not.</param>
    /// <returns>Whether the contender owns already; else it has to <see cref="Check"/>.</returns>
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
    /// <remarks>Two questions after each other would give a lock to a lease that ended between them (etcd issue 11456).</remarks>
    public TxnRequest Check()
    {
        var before = OwnerOf(name);
        (before.SortOrder, before.MaxCreateRevision, before.KeysOnly) = (RangeRequest.Types.SortOrder.Descend, Revision - 1, true);
        return new TxnRequest { Compare = { CreatedAt(Revision) }, Success = { Range(before) } };
    }

    /// <summary>Reads the answer to <see cref="Check"/>.</summary>
    /// <param name="looked">The answer.</param>
    /// <param name="before">The key to wait for, if it has to wait.</param>
    public static Standing StandingOf(TxnResponse looked, out ByteString? before)
    {
        before = looked.Succeeded ? looked.Responses[0].ResponseRange.Kvs.FirstOrDefault()?.Key : null;
        return !looked.Succeeded ? Standing.Gone : before is null ? Standing.Owner : Standing.Waiting;
    }

    /// <summary>Gives the place up; does nothing if the key is no longer the one that was taken.</summary>
    public TxnRequest Leave() => Leave(Key, Revision);

    /// <summary>Removes a key if it is still the one created at a revision.</summary>
    public static TxnRequest Leave(ByteString key, long revision) => new()
    {
        Compare = { CreatedAt(key, revision) },
        Success = { new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = key } } },
    };

    /// <summary>Changes the value, if the key is still the one that was taken.</summary>
    public TxnRequest Proclaim(ByteString value) => Proclaim(Key, Revision, lease, value);

    /// <summary>Changes a key's value if it is still the one created at a revision.</summary>
    public static TxnRequest Proclaim(ByteString key, long revision, long lease, ByteString value) => new()
    {
        Compare = { CreatedAt(key, revision) },
        Success = { new RequestOp { RequestPut = new PutRequest { Key = key, Value = value, Lease = lease } } },
    };

    /// <summary>As Go prints a signed number.</summary>
    private static string Hex(long number) =>
        number < 0 ? "-" + (0 - (ulong)number).ToString("x", CultureInfo.InvariantCulture) : number.ToString("x", CultureInfo.InvariantCulture);

    private static RequestOp Range(RangeRequest range) => new() { RequestRange = range };

    private static Compare CreatedAt(ByteString key, long revision) =>
        new() { Key = key, Target = Compare.Types.CompareTarget.Create, Result = Compare.Types.CompareResult.Equal, CreateRevision = revision };

    private RequestOp Put(ByteString value) => new() { RequestPut = new PutRequest { Key = Key, Value = value, Lease = lease } };

    private Compare CreatedAt(long revision) => CreatedAt(Key, revision);
}

/// <summary>Positions in the queue.</summary>
internal enum Standing
{
    /// <summary>The first in the queue, who owns the lock or leads.</summary>
    Owner,

    /// <summary>Behind another contender.</summary>
    Waiting,

    /// <summary>Out of the queue: the lease has ended, or the key was deleted.</summary>
    Gone,
}
