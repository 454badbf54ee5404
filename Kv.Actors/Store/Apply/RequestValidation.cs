using System.Text;
using Google.Protobuf;
using Google.Protobuf.Collections;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Persistence.Bolt;

namespace Kv.Actors.Apply;

/// <summary>Checks a request by its own content, without the state, in etcd's order. Source: docs/reference/semantics/kv.md §5.</summary>
public static class RequestValidation
{
    /// <summary>Bytes that each put counts against the quota besides its key and value.</summary>
    public const long PutOverheadBytes = 256;

    /// <summary>Bytes that granting a lease counts against the quota.</summary>
    public const long LeaseGrantCost = 64;

    /// <summary>Checks the size of a request as it enters the log, header included: <see cref="KvError.RequestTooLarge"/> or none.</summary>
    public static KvError CheckSize(int bytes, int maxRequestBytes) => bytes > maxRequestBytes ? KvError.RequestTooLarge : KvError.None;

    /// <summary>
    /// Checks the names of a user or role that is added, which become keys of the database file: <see cref="KvError.RequestTooLarge"/> or none.
    /// </summary>
    /// <remarks>etcd does not check this: a longer name fails on each member when it is written, and ends the process.</remarks>
    public static KvError CheckName(InternalRaftRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        var name = request.BodyCase switch
        {
            InternalRaftRequest.BodyOneofCase.AuthUserAdd => request.AuthUserAdd.Name,
            InternalRaftRequest.BodyOneofCase.AuthRoleAdd => request.AuthRoleAdd.Name,
            _ => "",
        };
        return Encoding.UTF8.GetByteCount(name) > BoltElement.MaxKeyBytes ? KvError.RequestTooLarge : KvError.None;
    }

    /// <summary>Returns the size limit of a gRPC message where requests have one: etcd allows 512 KiB more, for framing and headers.</summary>
    public static int MaxMessageBytes(int maxRequestBytes) => maxRequestBytes + Limits.GrpcOverheadBytes;

    /// <summary>Checks a range: <see cref="KvError.EmptyKey"/>, <see cref="KvError.InvalidSortOption"/> or none.</summary>
    public static KvError CheckRange(RangeRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        if (request.Key.IsEmpty)
        {
            return KvError.EmptyKey;
        }

        return (int)request.SortOrder is < 0 or > (int)RangeOrder.Descend || (int)request.SortTarget is < 0 or > (int)RangeTarget.Value
            ? KvError.InvalidSortOption
            : KvError.None;
    }

    /// <summary>Checks a streamed range: as <see cref="CheckRange"/>, and it accepts neither a sort order nor revision filters.</summary>
    public static KvError CheckRangeStream(RangeRequest request)
    {
        var error = CheckRange(request);
        if (error != KvError.None)
        {
            return error;
        }

        var query = KvMapper.QueryOf(request);
        if (!query.IsNaturalOrder)
        {
            return KvError.RangeStreamSort;
        }

        return query.HasBounds ? KvError.RangeStreamFilter : KvError.None;
    }

    /// <summary>Checks a put: <see cref="KvError.EmptyKey"/>, <see cref="KvError.ValueProvided"/>, <see cref="KvError.LeaseProvided"/> or none.</summary>
    public static KvError CheckPut(PutRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        if (request.Key.IsEmpty)
        {
            return KvError.EmptyKey;
        }

        if (request.IgnoreValue && !request.Value.IsEmpty)
        {
            return KvError.ValueProvided;
        }

        return request.IgnoreLease && request.Lease != 0 ? KvError.LeaseProvided : KvError.None;
    }

    /// <summary>Checks a delete: <see cref="KvError.EmptyKey"/> or none.</summary>
    public static KvError CheckDelete(DeleteRangeRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        return request.Key.IsEmpty ? KvError.EmptyKey : KvError.None;
    }

    /// <summary>Checks a transaction: the number of operations, each operation on its own, then keys modified twice.</summary>
    /// <param name="request">The transaction.</param>
    /// <param name="maxOps">Operations allowed along a path of nested transactions.</param>
    public static KvError CheckTxn(TxnRequest request, int maxOps = Limits.DefaultMaxTxnOps)
    {
        ArgumentNullException.ThrowIfNull(request);
        var error = CheckOps(request, maxOps);
        if (error != KvError.None)
        {
            return error;
        }

        return ModifiesTwice(request.Success) || ModifiesTwice(request.Failure) ? KvError.DuplicateKey : KvError.None;
    }

    /// <summary>Whether every operation of both branches is a range, as in an empty transaction: it is not replicated then.</summary>
    public static bool IsReadOnly(TxnRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        return AreRanges(request.Success) && AreRanges(request.Failure);
    }

    /// <summary>Whether every range of both branches is serializable: a read-only transaction then needs no quorum.</summary>
    public static bool IsSerializable(TxnRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        return AreSerializable(request.Success) && AreSerializable(request.Failure);
    }

    /// <summary>Bytes that a put counts against the quota.</summary>
    public static long PutCost(PutRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        return PutOverheadBytes + request.Key.Length + request.Value.Length;
    }

    /// <summary>Bytes that a transaction counts against the quota: those of the costlier branch, at every level; 0 if neither puts.</summary>
    public static long PutCost(TxnRequest request)
    {
        ArgumentNullException.ThrowIfNull(request);
        return Math.Max(PutCost(request.Success), PutCost(request.Failure));
    }

    private static long PutCost(RepeatedField<RequestOp> ops)
    {
        var cost = 0L;
        foreach (var op in ops.AsSpan())
        {
            cost += op.RequestCase switch
            {
                RequestOp.RequestOneofCase.RequestPut => PutCost(op.RequestPut),
                RequestOp.RequestOneofCase.RequestTxn => PutCost(op.RequestTxn),
                _ => 0,
            };
        }

        return cost;
    }

    private static bool ModifiesTwice(RepeatedField<RequestOp> ops)
    {
        var isTrivial = ops is [] or [{ RequestTxn: null }];
        return !isTrivial && Modifications.Collect(ops) is null;
    }

    private static bool AreRanges(RepeatedField<RequestOp> ops)
    {
        foreach (var op in ops.AsSpan())
        {
            if (op.RequestCase != RequestOp.RequestOneofCase.RequestRange)
            {
                return false;
            }
        }

        return true;
    }

    private static bool AreSerializable(RepeatedField<RequestOp> ops)
    {
        foreach (var op in ops.AsSpan())
        {
            if (op.RequestCase != RequestOp.RequestOneofCase.RequestRange || !op.RequestRange.Serializable)
            {
                return false;
            }
        }

        return true;
    }

    private static KvError CheckOps(TxnRequest request, int maxOps)
    {
        var ops = Math.Max(request.Compare.Count, Math.Max(request.Success.Count, request.Failure.Count));
        if (ops > maxOps)
        {
            return KvError.TooManyOps;
        }

        foreach (var compare in request.Compare.AsSpan())
        {
            if (compare.Key.IsEmpty)
            {
                return KvError.EmptyKey;
            }
        }

        var error = CheckOps(request.Success, maxOps - ops);
        return error != KvError.None ? error : CheckOps(request.Failure, maxOps - ops);
    }

    private static KvError CheckOps(RepeatedField<RequestOp> ops, int maxOps)
    {
        foreach (var op in ops.AsSpan())
        {
            var error = op.RequestCase switch
            {
                RequestOp.RequestOneofCase.RequestRange => CheckRange(op.RequestRange),
                RequestOp.RequestOneofCase.RequestPut => CheckPut(op.RequestPut),
                RequestOp.RequestOneofCase.RequestDeleteRange => CheckDelete(op.RequestDeleteRange),
                RequestOp.RequestOneofCase.RequestTxn => CheckOps(op.RequestTxn, maxOps),
                _ => KvError.KeyNotFound,
            };
            if (error != KvError.None)
            {
                return error;
            }
        }

        return KvError.None;
    }

    /// <summary>The keys put and the ranges deleted by a list of operations, nested transactions included.</summary>
    /// <remarks>
    /// The order of the checks matters: first this level's deletes, then nested transactions one by one, then this level's puts. So for two nested
    /// transactions, "delete k" followed by "put k" is refused, but "put k" followed by "delete k" is not. A from-key deletion is ignored, as in etcd, which
    /// treats its range end as a key that sorts before its start.
    /// </remarks>
    private sealed class Modifications
    {
        private readonly HashSet<ByteString> _puts = new(ByteStringComparer.Instance);
        private readonly List<KeyRange> _deletes = [];
        private KeyRanges? _deleted;                           // the union of the deletes, built when a put first needs it

        /// <summary>Collects the modifications; null when a key is modified twice.</summary>
        internal static Modifications? Collect(RepeatedField<RequestOp> ops)
        {
            var all = new Modifications();
            foreach (var op in ops.AsSpan())
            {
                if (op.RequestCase == RequestOp.RequestOneofCase.RequestDeleteRange
                    && KvMapper.RangeOf(op.RequestDeleteRange.Key, op.RequestDeleteRange.RangeEnd) is { IsFromKey: false } deleted)
                {
                    all._deletes.Add(deleted);
                }
            }

            foreach (var op in ops.AsSpan())
            {
                if (op.RequestCase == RequestOp.RequestOneofCase.RequestTxn && !all.AddNested(op.RequestTxn))
                {
                    return null;
                }
            }

            foreach (var op in ops.AsSpan())
            {
                if (op.RequestCase == RequestOp.RequestOneofCase.RequestPut && !all.AddPut(op.RequestPut.Key))
                {
                    return null;
                }
            }

            return all;
        }

        private bool AddNested(TxnRequest nested)
        {
            if (Collect(nested.Success) is not { } success || Collect(nested.Failure) is not { } failure)
            {
                return false;
            }

            foreach (var key in success._puts)
            {
                if (!AddPut(key))
                {
                    return false;
                }
            }

            foreach (var key in failure._puts)
            {
                // Only one of the branches runs, so both may put the same key.
                if (!success._puts.Contains(key) && !AddPut(key))
                {
                    return false;
                }
            }

            if (success._deletes.Count + failure._deletes.Count > 0)
            {
                _deletes.AddRange(success._deletes);
                _deletes.AddRange(failure._deletes);
                _deleted = null;
            }

            return true;
        }

        private bool AddPut(ByteString key) => !IsDeleted(key.Span) && _puts.Add(key);

        private bool IsDeleted(ReadOnlySpan<byte> key) => _deletes.Count switch
        {
            0 => false,
            1 => _deletes[0].Contains(key),
            _ => (_deleted ??= KeyRanges.Union(_deletes)).Contain(key, []),
        };
    }
}
