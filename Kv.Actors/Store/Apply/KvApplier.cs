using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Mvccpb;

namespace Kv.Actors.Apply;

/// <summary>Executes key-value requests on the store and keeps the leases' lists of keys in sync.</summary>
/// <remarks>
/// Requests have passed <see cref="RequestValidation"/>; what is checked here is what only the state can tell: leases, earlier versions,
/// revisions. A request that fails changes nothing. Response headers hold the revision; the caller fills in cluster, member and
/// term. Nothing is visible to readers before <see cref="MvccStore.Publish"/>.
/// </remarks>
/// <param name="store">Changed here and nowhere else.</param>
/// <param name="leases">Which leases exist, and their keys.</param>
public sealed class KvApplier(MvccStore store, ILeaseAttachments leases)
{
    private Func<MvccStore.WriteTxn, PutRequest, KeyVersion?>? _put;
    private Func<MvccStore.WriteTxn, DeleteRangeRequest, RangeResult>? _deleteRange;

    /// <summary>The store that requests are applied to.</summary>
    public MvccStore Store => store;

    /// <summary>Puts a key. Errors: <see cref="KvError.LeaseNotFound"/>, <see cref="KvError.KeyNotFound"/>.</summary>
    /// <remarks>With <see cref="KvError.ValueLost"/>, the key was put, but its previous value cannot be read.</remarks>
    /// <param name="isAwaited">Whether a caller waits for the response; if not, no values are read for it.</param>
    public Outcome<PutResponse> Apply(PutRequest request, bool isAwaited = true)
    {
        ArgumentNullException.ThrowIfNull(request);
        var txn = store.BeginTxn();
        var error = CheckPut(txn, leases, request);
        Outcome<PutResponse> outcome = error;
        if (error == KvError.None)
        {
            var previous = Put(txn, request);
            outcome = Respond(txn.WriteRevision, isAwaited && request.PrevKv ? previous : null);
        }

        txn.End();
        return outcome;
    }

    private static Outcome<PutResponse> Respond(long revision, KeyVersion? previous)
    {
        var response = KvMapper.ToResponse(revision, previous: null);
        if (previous is null)
        {
            return response;
        }

        response.PrevKv = KvMapper.ToPrevious(previous, revision);
        return response.PrevKv is null ? KvError.ValueLost : response;
    }

    /// <summary>Deletes a range. Cannot fail.</summary>
    public Outcome<DeleteRangeResponseEncoder> Apply(DeleteRangeRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        var txn = store.BeginTxn();
        var deleted = DeleteRange(txn, request);
        var response = new DeleteRangeResponseEncoder(
            new ResponseHeader { Revision = txn.CurrentRevision }, deleted.Kvs.Length, request.PrevKv ? deleted : null);
        txn.End();
        return response;
    }

    /// <summary>Runs a transaction. Errors: those of its puts, and <see cref="KvError.FutureRev"/> and <see cref="KvError.Compacted"/> of its ranges.</summary>
    /// <param name="isAwaited">Whether a caller waits for the response; if not, it has no keys and values.</param>
    public Outcome<TxnResponse> Apply(TxnRequest request, bool isAwaited = true)
    {
        ArgumentNullException.ThrowIfNull(request);
        return AsMessage(ApplyEncoded(request, isAwaited, inlineBytes: long.MaxValue));
    }

    /// <summary>Runs a transaction, and leaves the keys and values of a large response to its encoder.</summary>
    internal Outcome<TxnResponseEncoder> ApplyEncoded(TxnRequest request, bool isAwaited = true, long inlineBytes = TxnEvaluator.SmallResponseBytes)
    {
        _put ??= Put;
        _deleteRange ??= DeleteRange;
        var txn = store.BeginTxn();
        var outcome = new TxnEvaluator(txn, leases, isAwaited, inlineBytes).Evaluate(request, _put, _deleteRange);
        txn.End();
        return outcome;
    }

    /// <summary>
    /// Records a compaction, which <see cref="MvccStore.CompactStep"/> then carries out. Errors: <see cref="KvError.Compacted"/>,
    /// <see cref="KvError.FutureRev"/>.
    /// </summary>
    public Outcome<CompactionResponse> Apply(CompactionRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        var error = store.Compact(request.Revision);
        if (error != KvError.None)
        {
            return error;
        }

        return new CompactionResponse { Header = new ResponseHeader { Revision = store.CurrentRevision } };
    }

    /// <summary>Deletes the keys of a lease that is being revoked, in one transaction and in key order.</summary>
    /// <param name="keys">The lease's keys; sorted in place.</param>
    /// <returns>The store's revision: one more than before if any of the keys existed.</returns>
    public long DeleteKeys(byte[][] keys)
    {
        ArgumentNullException.ThrowIfNull(keys);
        Array.Sort(keys, static (a, b) => a.AsSpan().SequenceCompareTo(b));
        var txn = store.BeginTxn();
        foreach (var key in keys)
        {
            Detach(txn.DeleteRange(KeyRange.One(key)));
        }

        return txn.End();
    }

    /// <summary>Replays a transaction of another store at the same revision.</summary>
    /// <param name="revision">Above the store's current one.</param>
    /// <param name="changes">Its events, all of them and in order. Their leases exist.</param>
    /// <returns>False if a key's result differs from the other store's, which means that the two stores had already diverged.</returns>
    public bool Repeat(long revision, IReadOnlyList<Event> changes)
    {
        ArgumentNullException.ThrowIfNull(changes);
        var (txn, isSame) = (store.BeginTxnAt(revision), true);
        foreach (var change in changes)
        {
            if (change.Type == Event.Types.EventType.Delete)
            {
                isSame &= DeleteRange(txn, new DeleteRangeRequest { Key = change.Kv.Key }).Kvs.Length == 1;
                continue;
            }

            Put(txn, new PutRequest { Key = change.Kv.Key, Value = change.Kv.Value, Lease = change.Kv.Lease });
            isSame &= txn.Get(change.Kv.Key.Span) is { } now && now.Version == change.Kv.Version && now.CreateRevision == change.Kv.CreateRevision;
        }

        txn.End();
        return isSame;
    }

    /// <summary>Runs a transaction for which <see cref="RequestValidation.IsReadOnly"/> holds, on any state and any thread.</summary>
    public static Outcome<TxnResponse> ReadTxn(IKvReader state, TxnRequest request)
    {
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(request);
        return AsMessage(ReadTxnEncoded(state, request, inlineBytes: long.MaxValue));
    }

    /// <summary>Like <see cref="ReadTxn"/>, but leaves the keys and values of a large response to its encoder.</summary>
    internal static Outcome<TxnResponseEncoder> ReadTxnEncoded(IKvReader state, TxnRequest request, long inlineBytes = TxnEvaluator.SmallResponseBytes) =>
        state is MvccRoot { IsPartial: true }
            ? KvError.TakeoverCopying
            : new TxnEvaluator(state, leases: null, isAwaited: true, inlineBytes).Evaluate(request, put: null, delete: null);

    private static Outcome<TxnResponse> AsMessage(Outcome<TxnResponseEncoder> complete) => complete.Ok ? complete.Value.Outline : complete.Error;

    /// <summary>Checks a put against the state: its lease exists, and so does the key whose value or lease it keeps.</summary>
    internal static KvError CheckPut(IKvReader state, ILeaseAttachments leases, PutRequest request)
    {
        if (request.Lease != 0 && !leases.Contains(new LeaseId(request.Lease)))
        {
            return KvError.LeaseNotFound;
        }

        if ((request.IgnoreValue || request.IgnoreLease) && state.Get(request.Key.Span) is null)
        {
            return KvError.KeyNotFound;
        }

        return KvError.None;
    }

    /// <summary>Puts a key that has been checked, and returns its previous version.</summary>
    private KeyVersion? Put(MvccStore.WriteTxn txn, PutRequest request)
    {
        if (!request.IgnoreValue && !request.IgnoreLease)
        {
            return Put(txn, KvMapper.Take(request.Key), request.Value.Memory, new LeaseId(request.Lease));
        }

        var kept = txn.Get(request.Key.Span) ?? throw new InvalidOperationException($"key of an ignore_ put went missing in revision {txn.WriteRevision}");
        var lease = request.IgnoreLease ? kept.Lease : new LeaseId(request.Lease);
        if (!request.IgnoreValue)
        {
            return Put(txn, kept.Key, request.Value.Memory, lease);
        }

        txn.PutAgain(kept, lease);
        MoveLease(kept.Key, kept, lease);
        return kept;
    }

    /// <summary>Puts a key on a lease that exists or on none, and returns its previous version.</summary>
    internal KeyVersion? Put(MvccStore.WriteTxn txn, byte[] key, ReadOnlyMemory<byte> value, LeaseId lease)
    {
        var previous = txn.Put(key, value, lease);
        MoveLease(previous?.Key ?? key, previous, lease);       // the array the store keeps anyway
        return previous;
    }

    /// <summary>Deletes a range and returns the versions that were in it.</summary>
    internal RangeResult Delete(MvccStore.WriteTxn txn, KeyRange range)
    {
        var deleted = txn.DeleteRange(range);
        Detach(deleted);
        return deleted;
    }

    private RangeResult DeleteRange(MvccStore.WriteTxn txn, DeleteRangeRequest request) => Delete(txn, KvMapper.RangeOf(request.Key, request.RangeEnd));

    private void MoveLease(byte[] key, KeyVersion? previous, LeaseId lease)
    {
        var before = previous?.Lease ?? LeaseId.None;
        if (before == lease)
        {
            return;
        }

        if (!before.IsNone)
        {
            leases.Detach(before, key);
        }

        if (!lease.IsNone)
        {
            leases.Attach(lease, key);
        }
    }

    private void Detach(RangeResult deleted)
    {
        foreach (var version in deleted.Kvs)
        {
            if (!version.Lease.IsNone)
            {
                leases.Detach(version.Lease, version.Key);
            }
        }
    }
}
