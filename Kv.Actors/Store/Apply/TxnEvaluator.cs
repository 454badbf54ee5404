using Google.Protobuf;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Mvccpb;

namespace Kv.Actors.Apply;

/// <summary>Runs a transaction in three passes: evaluate the conditions, check every chosen operation, execute.</summary>
/// <remarks>
/// All decisions and checks see the state before the transaction; only execution sees its own writes. Each pass visits the
/// chosen branches in the same order, so the decisions of nested transactions are a plain list that the later passes read off:
/// <code>
///  if a=1
///  then [ if b=2 else [ … ],    false
///         put c, if d=3 then…]  false, true
/// </code>
/// Source: docs/reference/semantics/kv.md §6 to §7.
/// </remarks>
/// <param name="state">A root for a read-only transaction, the open write transaction otherwise.</param>
/// <param name="leases">Null for a read-only transaction.</param>
/// <param name="isAwaited">Whether a caller waits for the response. If not, as on other members and during replay, nothing is read for it.</param>
/// <param name="inlineBytes">The memory for keys and values in the response's message. The others are left to its encoder.</param>
internal ref struct TxnEvaluator(IKvReader state, ILeaseAttachments? leases, bool isAwaited, long inlineBytes)
{
    /// <summary>The inline bytes of a response that is sent to a client. Up to this size, a message is cheaper than a template.</summary>
    public const long SmallResponseBytes = 16 * 1024;

    /// <summary>The memory of a key's objects in a message.</summary>
    private const int KeyValueBytes = 150;

    private List<bool>? _nested;                               // null without nested transactions
    private int _next;
    private long _answerBytes;
    private Dictionary<ResponseOp, VersionList>? _deferred;
    private Func<MvccStore.WriteTxn, PutRequest, KeyVersion?>? _put;
    private Func<MvccStore.WriteTxn, DeleteRangeRequest, RangeResult>? _delete;
    private ByteString? _deletedFrom;
    private KvError _rangeError;
    private HashSet<KeyVersion>? _copies;
    private bool _lacksValue;

    /// <summary>Runs <paramref name="request"/>.</summary>
    /// <param name="request">The transaction.</param>
    /// <param name="put">Puts a key and returns its previous version.</param>
    /// <param name="delete">Deletes a range and returns the versions that were in it.</param>
    /// <returns>
    /// An error means that nothing was changed, except for <see cref="KvError.ValueLost"/>, which is detected while the response is built
    /// and only if a caller waits for it.
    /// </returns>
    internal Outcome<TxnResponseEncoder> Evaluate(
        TxnRequest request,
        Func<MvccStore.WriteTxn, PutRequest, KeyVersion?>? put,
        Func<MvccStore.WriteTxn, DeleteRangeRequest, RangeResult>? delete)
    {
        if (TxnScanLimit.IsTooMuch(state, request))
        {
            return KvError.TooManyOps;
        }

        (_put, _delete) = (put, delete);
        var succeeded = IsSatisfied(request);
        DecideNested(request, succeeded);
        var error = Check(request, succeeded);
        if (error == KvError.None)
        {
            error = _rangeError;        // errors of puts take precedence, regardless of position
        }

        if (error != KvError.None)
        {
            return error;
        }

        _next = 0;
        var response = Execute(request, succeeded);
        response.Header.Revision = state.CurrentRevision;
        if (_lacksValue)
        {
            return KvError.ValueLost;
        }

        return new TxnResponseEncoder(response, _deferred);
    }

    private readonly bool IsSatisfied(TxnRequest request)
    {
        foreach (var compare in request.Compare.AsSpan())
        {
            if (!TxnCompare.IsSatisfied(state, compare))
            {
                return false;
            }
        }

        return true;
    }

    private void DecideNested(TxnRequest request, bool succeeded)
    {
        foreach (var op in BranchOf(request, succeeded))
        {
            if (op.RequestCase == RequestOp.RequestOneofCase.RequestTxn)
            {
                var holds = IsSatisfied(op.RequestTxn);
                _nested ??= [];
                _nested.Add(holds);
                DecideNested(op.RequestTxn, holds);
            }
        }
    }

    private bool TakeDecision() => _nested![_next++];

    /// <summary>Checks the chosen operations. Returns the first error of a put; the first of a range is kept in <see cref="_rangeError"/>.</summary>
    private KvError Check(TxnRequest request, bool succeeded)
    {
        foreach (var op in BranchOf(request, succeeded))
        {
            var error = op.RequestCase switch
            {
                RequestOp.RequestOneofCase.RequestRange => NoteRange(op.RequestRange.Revision),
                RequestOp.RequestOneofCase.RequestPut when leases is not null =>
                    KeepsMissingKey(op.RequestPut) ? KvError.KeyNotFound : KvApplier.CheckPut(state, leases, op.RequestPut),
                RequestOp.RequestOneofCase.RequestDeleteRange => NoteDelete(op.RequestDeleteRange),
                RequestOp.RequestOneofCase.RequestTxn => Check(op.RequestTxn, TakeDecision()),
                _ => KvError.None,
            };
            if (error != KvError.None)
            {
                return error;
            }
        }

        return KvError.None;
    }

    /// <summary>
    /// Remembers a from-key deletion. Validation refuses a put after any other deletion of its key, but ignores these (<see cref="RequestValidation"/>).
    /// </summary>
    private KvError NoteDelete(DeleteRangeRequest delete)
    {
        if (KvMapper.RangeOf(delete.Key, delete.RangeEnd).IsFromKey && (_deletedFrom is null || delete.Key.Span.SequenceCompareTo(_deletedFrom.Span) < 0))
        {
            _deletedFrom = delete.Key;
        }

        return KvError.None;
    }

    /// <summary>
    /// Whether a put keeps the value or lease of a key that does not exist, or that an earlier operation deletes. Unlike for a standalone put, this is checked
    /// before the lease.
    /// </summary>
    private readonly bool KeepsMissingKey(PutRequest put) => (put.IgnoreValue || put.IgnoreLease)
        && ((_deletedFrom is not null && put.Key.Span.SequenceCompareTo(_deletedFrom.Span) >= 0) || state.Get(put.Key.Span) is null);

    private KvError NoteRange(long revision)
    {
        if (_rangeError == KvError.None)
        {
            _rangeError = CheckRange(revision);
        }

        return KvError.None;
    }

    /// <summary>Checks the revision of a range inside a transaction: unlike in a standalone range, a negative one is below the compact revision.</summary>
    private readonly KvError CheckRange(long revision)
    {
        if (revision == 0)
        {
            return KvError.None;
        }

        if (revision > state.CurrentRevision)
        {
            return KvError.FutureRev;
        }

        return revision < state.CompactRevision || state.Skipped.Contains(revision) ? KvError.Compacted : KvError.None;
    }

    private TxnResponse Execute(TxnRequest request, bool succeeded)
    {
        var response = new TxnResponse { Header = new ResponseHeader(), Succeeded = succeeded };
        var ops = BranchOf(request, succeeded);
        response.Responses.Capacity = ops.Length;
        foreach (var op in ops)
        {
            response.Responses.Add(op.RequestCase switch
            {
                RequestOp.RequestOneofCase.RequestRange => Range(op.RequestRange),
                RequestOp.RequestOneofCase.RequestPut => Put(op.RequestPut),
                RequestOp.RequestOneofCase.RequestDeleteRange => DeleteRange(op.RequestDeleteRange),
                RequestOp.RequestOneofCase.RequestTxn => new ResponseOp { ResponseTxn = Execute(op.RequestTxn, TakeDecision()) },
                _ => new ResponseOp(),      // an op with no request set is refused before it is proposed
            });
        }

        return response;
    }

    private readonly MvccStore.WriteTxn Txn => (MvccStore.WriteTxn)state;

    private ResponseOp Put(PutRequest request)
    {
        var previous = Required(_put)(Txn, request);
        var op = new ResponseOp { ResponsePut = KvMapper.ToResponse(Txn.WriteRevision, previous: null) };
        if (isAwaited && request.PrevKv && previous is not null && !TryDefer(op, [previous]))
        {
            op.ResponsePut.PrevKv = Previous(previous);
        }

        return op;
    }

    private ResponseOp DeleteRange(DeleteRangeRequest request)
    {
        var deleted = Required(_delete)(Txn, request).Kvs;
        var response = new DeleteRangeResponse { Header = new ResponseHeader { Revision = state.CurrentRevision }, Deleted = deleted.Length };
        var op = new ResponseOp { ResponseDeleteRange = response };
        if (isAwaited && request.PrevKv && !TryDefer(op, deleted))
        {
            foreach (var previous in deleted)
            {
                response.PrevKvs.Add(Previous(previous));
            }
        }

        return op;
    }

    private KeyValue Previous(KeyVersion version)
    {
        var previous = KvMapper.ToPrevious(version, Txn.WriteRevision);
        _lacksValue |= previous is null;
        return previous ?? new KeyValue();
    }

    /// <summary>Reads a range, unless no caller waits for the response.</summary>
    private ResponseOp Range(RangeRequest request)
    {
        try
        {
            if (isAwaited)
            {
                return Read(request);
            }
        }
        catch (LostValueException)
        {
            _lacksValue = true;                                // the writes must go on, because a replay of the log makes them
        }

        return new ResponseOp { ResponseRange = new RangeResponse() };
    }

    private ResponseOp Read(RangeRequest request)
    {
        var found = state.Range(KvMapper.QueryOf(request)).Value
            ?? throw new InvalidOperationException($"range at revision {request.Revision} failed after it was checked, at {state.CurrentRevision}");
        var op = new ResponseOp();
        if (!TryDefer(op, found.Kvs, request.KeysOnly))
        {
            op.ResponseRange = KvMapper.ToResponse(found, request.KeysOnly);
            return op;
        }

        if (!request.KeysOnly && _answerBytes <= TxnResponseLimit.MaxEncodedBytes)         // a larger response is never sent
        {
            if (state is not MvccStore.WriteTxn)               // the node thread must not wait for the disk
            {
                ValuePrefetch.Begin(found.Kvs);
            }

            VerifiedRange.VerifyValues(state, found.Kvs, request.Revision);
        }

        op.ResponseRange = new RangeResponse { Header = new ResponseHeader { Revision = found.Revision }, Count = found.Count, More = found.More };
        return op;
    }

    /// <summary>Leaves an operation's keys to the encoder if the response has outgrown its inline bytes.</summary>
    private bool TryDefer(ResponseOp op, scoped ReadOnlySpan<KeyVersion> kvs, bool keysOnly = false)
    {
        foreach (var kv in kvs)
        {
            _answerBytes += KeyValueBytes + kv.Key.Length + (keysOnly ? 0 : kv.ValueLength);
        }

        if (kvs.IsEmpty || _answerBytes <= inlineBytes)
        {
            return false;
        }

        // A copy, because the array of a sorted or filtered range also has the keys that are not returned.
        _deferred ??= new Dictionary<ResponseOp, VersionList>(ReferenceEqualityComparer.Instance);
        _deferred.Add(op, new VersionList(ShareCopies(kvs.ToArray()), keysOnly));
        return true;
    }

    /// <summary>Keeps one object for a packed version, because a transaction may read it a hundred times.</summary>
    private KeyVersion[] ShareCopies(KeyVersion[] kvs)
    {
        foreach (ref var kv in kvs.AsSpan())
        {
            if (!kv.IsPacked)
            {
                continue;
            }

            _copies ??= [];
            if (!_copies.Add(kv) && _copies.TryGetValue(kv, out var first))
            {
                kv = first;
            }
        }

        return kvs;
    }

    private static ReadOnlySpan<RequestOp> BranchOf(TxnRequest request, bool holds) => (holds ? request.Success : request.Failure).AsSpan();

    private static T Required<T>(T? writer)
        where T : class => writer ?? throw new InvalidOperationException("a transaction run as read-only has a write in it");
}
