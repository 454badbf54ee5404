using Google.Protobuf.Collections;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;

namespace Kv.Actors.Auth;

/// <summary>Maps each request to the permissions that it needs; checked where a write is applied and where a read is served.</summary>
/// <remarks>
/// A transaction needs the permissions of all its operations, in both branches and at every depth. Otherwise a compare, or the branch that was taken, could
/// reveal a key.
/// </remarks>
public static class RequestAccess
{
    /// <summary>
    /// Checks whether the user that a replicated request names may make it in this state. Requests of the members themselves are
    /// not checked.
    /// </summary>
    /// <param name="state">The state at the request's place in the log.</param>
    /// <param name="canWriteKeysOf">Whether every key on a lease may be written.</param>
    /// <returns>
    /// None, <see cref="KvError.UserEmpty"/>, <see cref="KvError.InvalidAuthToken"/>, <see cref="KvError.AuthOldRevision"/> or
    /// <see cref="KvError.PermissionDenied"/>.
    /// </returns>
    public static KvError Check(AuthState state, InternalRaftRequest request, Func<LeaseId, KeyAccess, bool> canWriteKeysOf)
    {
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(request);
        if (!state.IsEnabled || request.Header is { Internal: true })
        {
            return KvError.None;
        }

        var caller = request.Header is { } header ? new AuthCaller(header.User, header.AuthRevision) { Login = header.Login } : AuthCaller.Anonymous;
        return state.HasLoggedOut(caller) ? KvError.InvalidAuthToken : Check(state, request, caller, canWriteKeysOf);
    }

    /// <summary>
    /// Checks a request before it is proposed, so that unauthorized callers cannot fill the log or raise an alarm. The keys of leases are checked only when the
    /// request is applied, because they change with the log.
    /// </summary>
    /// <param name="state">A state that this member has applied, which may lack the newest permissions.</param>
    /// <param name="request">The request, still without a header.</param>
    /// <returns>As <see cref="Check(AuthState, InternalRaftRequest, Func{LeaseId, KeyAccess, bool})"/>.</returns>
    public static KvError CheckProposal(AuthState state, InternalRaftRequest request, AuthCaller caller)
    {
        ArgumentNullException.ThrowIfNull(state);
        ArgumentNullException.ThrowIfNull(request);
        ArgumentNullException.ThrowIfNull(caller);
        return state.IsEnabled ? Check(state, request, caller, static (_, _) => true) : KvError.None;
    }

    private static KvError Check(AuthState state, InternalRaftRequest request, AuthCaller caller, Func<LeaseId, KeyAccess, bool> canWriteKeysOf)
    {
        switch (request.BodyCase)
        {
            case InternalRaftRequest.BodyOneofCase.Put:
            case InternalRaftRequest.BodyOneofCase.DeleteRange:
            case InternalRaftRequest.BodyOneofCase.Txn:
            case InternalRaftRequest.BodyOneofCase.LeaseRevoke:
                var error = state.FindAccess(caller, out var access);
                return error != KvError.None || access.IsUnlimited || CanWrite(request, access, new LeaseChecks(canWriteKeysOf).CanWrite)
                    ? error
                    : KvError.PermissionDenied;
            case InternalRaftRequest.BodyOneofCase.LeaseGrant:
            case InternalRaftRequest.BodyOneofCase.Logout:
                return state.CheckUser(caller);
            case InternalRaftRequest.BodyOneofCase.Alarm when request.Alarm.Action == AlarmRequest.Types.AlarmAction.Get:
                return state.CheckUser(caller);
            case InternalRaftRequest.BodyOneofCase.Authenticate:
                return KvError.None;                           // the password was already checked, and there is no token yet
            default:
                return state.CheckAdmin(caller);               // requests that a later version adds are admin-only by default
        }
    }

    /// <summary>Whether a read-only transaction is permitted.</summary>
    public static bool CanRead(TxnRequest request, KeyAccess access) => IsPermitted(request, access, static (_, _) => false);

    private static bool CanWrite(InternalRaftRequest request, KeyAccess access, Func<LeaseId, KeyAccess, bool> canWriteKeysOf) => request.BodyCase switch
    {
        InternalRaftRequest.BodyOneofCase.Put => IsPermitted(request.Put, access, canWriteKeysOf),
        InternalRaftRequest.BodyOneofCase.DeleteRange => IsPermitted(request.DeleteRange, access),
        InternalRaftRequest.BodyOneofCase.Txn => IsPermitted(request.Txn, access, canWriteKeysOf),
        _ => canWriteKeysOf(new LeaseId(request.LeaseRevoke.ID), access),
    };

    /// <summary>
    /// Whether a put is permitted. Attaching a key to a lease needs write access to the keys attached to it already, since they are
    /// deleted together.
    /// </summary>
    private static bool IsPermitted(PutRequest put, KeyAccess access, Func<LeaseId, KeyAccess, bool> canWriteKeysOf) =>
        access.CanWrite(put.Key.Span)
        && (!put.PrevKv || access.CanRead(put.Key.Span))
        && (put.Lease == 0 || canWriteKeysOf(new LeaseId(put.Lease), access));

    private static bool IsPermitted(DeleteRangeRequest delete, KeyAccess access) =>
        access.CanWrite(delete.Key.Span, delete.RangeEnd.Span) && (!delete.PrevKv || access.CanRead(delete.Key.Span, delete.RangeEnd.Span));

    private static bool IsPermitted(TxnRequest txn, KeyAccess access, Func<LeaseId, KeyAccess, bool> canWriteKeysOf)
    {
        foreach (var compare in txn.Compare.AsSpan())
        {
            if (!access.CanRead(compare.Key.Span, compare.RangeEnd.Span))
            {
                return false;
            }
        }

        return IsPermitted(txn.Success, access, canWriteKeysOf) && IsPermitted(txn.Failure, access, canWriteKeysOf);
    }

    private static bool IsPermitted(RepeatedField<RequestOp> ops, KeyAccess access, Func<LeaseId, KeyAccess, bool> canWriteKeysOf)
    {
        foreach (var op in ops.AsSpan())
        {
            var isPermitted = op.RequestCase switch
            {
                RequestOp.RequestOneofCase.RequestRange => access.CanRead(op.RequestRange.Key.Span, op.RequestRange.RangeEnd.Span),
                RequestOp.RequestOneofCase.RequestPut => IsPermitted(op.RequestPut, access, canWriteKeysOf),
                RequestOp.RequestOneofCase.RequestDeleteRange => IsPermitted(op.RequestDeleteRange, access),
                RequestOp.RequestOneofCase.RequestTxn => IsPermitted(op.RequestTxn, access, canWriteKeysOf),
                _ => false,
            };
            if (!isPermitted)
            {
                return false;
            }
        }

        return true;
    }

    /// <summary>Checks each lease of a request only once, because a transaction may name a lease with many keys in thousands of puts.</summary>
    private sealed class LeaseChecks(Func<LeaseId, KeyAccess, bool> canWriteKeysOf)
    {
        private Dictionary<LeaseId, bool>? _known;

        public bool CanWrite(LeaseId lease, KeyAccess access)
        {
            _known ??= [];
            if (!_known.TryGetValue(lease, out var can))
            {
                _known[lease] = can = canWriteKeysOf(lease, access);
            }

            return can;
        }
    }
}
