using Grpc.Core;
using Kv.Actors.Model;
using Kv.Persistence.Io;

namespace Kv.Gateway.Grpc;

/// <summary>
/// Maps each <see cref="KvError"/> to its gRPC code and exact text. Clients compare the whole text, so
/// changing a letter changes the API.
/// </summary>
/// <remarks>
/// <see cref="KvError.MemberNotEnoughStarted"/> and <see cref="KvError.RequestTooManyRequests"/> are declared with other codes
/// in etcd's client tables, but every etcd release sends them as UNKNOWN, and so does this.
/// </remarks>
public static class ErrorMap
{
    private static readonly Status[] _statuses = BuildStatuses();

    /// <summary>The status sent for <paramref name="error"/>; <see cref="KvError.None"/> is OK. No allocation.</summary>
    public static Status Status(KvError error) => _statuses[(int)error];

    /// <summary>The gRPC code sent for <paramref name="error"/>.</summary>
    public static StatusCode Code(KvError error) => _statuses[(int)error].StatusCode;

    /// <summary>The exact text sent for <paramref name="error"/>; empty for <see cref="KvError.None"/>.</summary>
    public static string Text(KvError error) => _statuses[(int)error].Detail;

    /// <summary>
    /// Creates the exception that a service method throws for <paramref name="error"/>. It is a new object each time, because an exception records the stack
    /// trace of its throw.
    /// </summary>
    public static RpcException Exception(KvError error) => new(_statuses[(int)error]);

    /// <summary>Returns the error for a failed read of a value; null for other exceptions. A damaged value that is not just lost stops the member.</summary>
    internal static KvError? OfFailedRead(Exception failure) => failure switch
    {
        LostValueException => KvError.ValueLost,
        DamagedFileException => KvError.Stopped,
        _ => null,
    };

    /// <summary>Formats the error as Go does, <c>rpc error: code = PermissionDenied desc = …</c>, which is the form in a watch's cancel_reason.</summary>
    public static string GoText(KvError error) => $"rpc error: code = {GoCode(Code(error))} desc = {Text(error)}";

    /// <summary>Returns the name of a code in Go's spelling, which metrics' labels use too: one l in Canceled, OK in capitals.</summary>
    public static string GoCode(StatusCode code) => code switch
    {
        StatusCode.OK => "OK",
        StatusCode.Cancelled => "Canceled",
        _ => code.ToString(),
    };

    private static Status[] BuildStatuses()
    {
        var statuses = new Status[(int)Enum.GetValues<KvError>().Max() + 1];
        foreach (var error in Enum.GetValues<KvError>())
        {
            statuses[(int)error] = Row(error);
        }

        return statuses;
    }

    private static Status Row(KvError error) => error switch
    {
        KvError.None => new(StatusCode.OK, ""),
        KvError.EmptyKey => new(StatusCode.InvalidArgument, "etcdserver: key is not provided"),
        KvError.KeyNotFound => new(StatusCode.InvalidArgument, "etcdserver: key not found"),
        KvError.ValueProvided => new(StatusCode.InvalidArgument, "etcdserver: value is provided"),
        KvError.LeaseProvided => new(StatusCode.InvalidArgument, "etcdserver: lease is provided"),
        KvError.TooManyOps => new(StatusCode.InvalidArgument, "etcdserver: too many operations in txn request"),
        KvError.AnswerTooLarge => new(StatusCode.ResourceExhausted, "trying to send message larger than max"),
        KvError.DuplicateKey => new(StatusCode.InvalidArgument, "etcdserver: duplicate key given in txn request"),
        KvError.Compacted => new(StatusCode.OutOfRange, "etcdserver: mvcc: required revision has been compacted"),
        KvError.FutureRev => new(StatusCode.OutOfRange, "etcdserver: mvcc: required revision is a future revision"),
        KvError.NoSpace => new(StatusCode.ResourceExhausted, "etcdserver: mvcc: database space exceeded"),
        KvError.LeaseNotFound => new(StatusCode.NotFound, "etcdserver: requested lease not found"),
        KvError.LeaseExist => new(StatusCode.FailedPrecondition, "etcdserver: lease already exists"),
        KvError.LeaseTTLTooLarge => new(StatusCode.OutOfRange, "etcdserver: too large lease TTL"),
        KvError.WatchCanceled => new(StatusCode.Cancelled, "etcdserver: watch canceled"),
        KvError.MemberExist => new(StatusCode.FailedPrecondition, "etcdserver: member ID already exist"),
        KvError.PeerURLExist => new(StatusCode.FailedPrecondition, "etcdserver: Peer URLs already exists"),
        KvError.MemberNotEnoughStarted => new(StatusCode.Unknown, "etcdserver: re-configuration failed due to not enough started members"),
        KvError.MemberBadURLs => new(StatusCode.InvalidArgument, "etcdserver: given member URLs are invalid"),
        KvError.MemberNotFound => new(StatusCode.NotFound, "etcdserver: member not found"),
        KvError.MemberNotLearner => new(StatusCode.FailedPrecondition, "etcdserver: can only promote a learner member"),
        KvError.LearnerNotReady => new(StatusCode.FailedPrecondition, "etcdserver: can only promote a learner member which is in sync with leader"),
        KvError.TooManyLearners => new(StatusCode.FailedPrecondition, "etcdserver: too many learner members in cluster"),
        KvError.RequestTooLarge => new(StatusCode.InvalidArgument, "etcdserver: request is too large"),
        KvError.RequestTooManyRequests => new(StatusCode.Unknown, "etcdserver: too many requests"),
        KvError.RootUserNotExist => new(StatusCode.FailedPrecondition, "etcdserver: root user does not exist"),
        KvError.RootRoleNotExist => new(StatusCode.FailedPrecondition, "etcdserver: root user does not have root role"),
        KvError.UserAlreadyExist => new(StatusCode.FailedPrecondition, "etcdserver: user name already exists"),
        KvError.UserEmpty => new(StatusCode.InvalidArgument, "etcdserver: user name is empty"),
        KvError.UserNotFound => new(StatusCode.FailedPrecondition, "etcdserver: user name not found"),
        KvError.RoleAlreadyExist => new(StatusCode.FailedPrecondition, "etcdserver: role name already exists"),
        KvError.RoleNotFound => new(StatusCode.FailedPrecondition, "etcdserver: role name not found"),
        KvError.RoleEmpty => new(StatusCode.InvalidArgument, "etcdserver: role name is empty"),
        KvError.AuthFailed => new(StatusCode.InvalidArgument, "etcdserver: authentication failed, invalid user ID or password"),
        KvError.PermissionDenied => new(StatusCode.PermissionDenied, "etcdserver: permission denied"),
        KvError.RoleNotGranted => new(StatusCode.FailedPrecondition, "etcdserver: role is not granted to the user"),
        KvError.PermissionNotGranted => new(StatusCode.FailedPrecondition, "etcdserver: permission is not granted to the role"),
        KvError.AuthNotEnabled => new(StatusCode.FailedPrecondition, "etcdserver: authentication is not enabled"),
        KvError.InvalidAuthToken => new(StatusCode.Unauthenticated, "etcdserver: invalid auth token"),
        KvError.InvalidAuthMgmt => new(StatusCode.InvalidArgument, "etcdserver: invalid auth management"),
        KvError.AuthOldRevision => new(StatusCode.InvalidArgument, "etcdserver: revision of auth store is old"),
        KvError.NoLeader => new(StatusCode.Unavailable, "etcdserver: no leader"),
        KvError.NotLeader => new(StatusCode.FailedPrecondition, "etcdserver: not leader"),
        KvError.LeaderChanged => new(StatusCode.Unavailable, "etcdserver: leader changed"),
        KvError.NotCapable => new(StatusCode.FailedPrecondition, "etcdserver: not capable"),
        KvError.Stopped => new(StatusCode.Unavailable, "etcdserver: server stopped"),
        KvError.Timeout => new(StatusCode.Unavailable, "etcdserver: request timed out"),
        KvError.TimeoutDueToLeaderFail => new(StatusCode.Unavailable, "etcdserver: request timed out, possibly due to previous leader failure"),
        KvError.TimeoutDueToConnectionLost => new(StatusCode.Unavailable, "etcdserver: request timed out, possibly due to connection lost"),
        KvError.TimeoutWaitAppliedIndex => new(StatusCode.Unavailable, "etcdserver: request timed out, waiting for the applied index took too long"),
        KvError.Unhealthy => new(StatusCode.Unavailable, "etcdserver: unhealthy cluster"),
        KvError.Corrupt => new(StatusCode.DataLoss, "etcdserver: corrupt cluster"),
        KvError.NotSupportedForLearner => new(StatusCode.FailedPrecondition, "etcdserver: rpc not supported for learner"),
        KvError.BadLeaderTransferee => new(StatusCode.FailedPrecondition, "etcdserver: bad leader transferee"),
        KvError.ClusterIDMismatch => new(StatusCode.FailedPrecondition, "etcdserver: cluster ID mismatch"),
        KvError.PermissionNotGiven => new(StatusCode.InvalidArgument, "etcdserver: permission not given"),
        KvError.ClusterVersionUnavailable => new(StatusCode.FailedPrecondition, "etcdserver: cluster version not found during downgrade"),
        KvError.WrongDowngradeVersionFormat => new(StatusCode.InvalidArgument, "etcdserver: wrong downgrade target version format"),
        KvError.InvalidDowngradeTargetVersion => new(StatusCode.InvalidArgument, "etcdserver: invalid downgrade target version"),
        KvError.DowngradeInProcess => new(StatusCode.FailedPrecondition, "etcdserver: cluster has a downgrade job in progress"),
        KvError.NoInflightDowngrade => new(StatusCode.FailedPrecondition, "etcdserver: no inflight downgrade job"),
        KvError.Canceled => new(StatusCode.Cancelled, "etcdserver: request canceled"),
        KvError.DeadlineExceeded => new(StatusCode.DeadlineExceeded, "context deadline exceeded"),
        KvError.InvalidClientAPIVersion => new(StatusCode.InvalidArgument, "etcdserver: invalid client api version"),
        KvError.InvalidSortOption => new(StatusCode.InvalidArgument, "etcdserver: invalid sort option"),
        KvError.NotPrimaryLessor => new(StatusCode.Unknown, "not a primary lessor"),
        KvError.LeaderTransferTimeout => new(StatusCode.Unknown, "etcdserver: request timed out, leader transfer took too long"),
        KvError.UnknownMethod => new(StatusCode.Unknown, "etcdserver: unknown method"),
        KvError.ProposalDropped => new(StatusCode.Unknown, "raft proposal dropped"),
        KvError.RangeStreamSort => new(StatusCode.Unimplemented, "RangeStream does not support custom sort orders"),
        KvError.RangeStreamFilter => new(StatusCode.Unimplemented, "RangeStream does not support revision filters"),
        KvError.NoPasswordUser => new(StatusCode.Unknown, "auth: authentication failed, password was given for no password user"),
        KvError.VerifyOnlyKey => new(StatusCode.Unknown, "auth: token signing attempted with verify-only key"),
        KvError.PasswordTooLong => new(StatusCode.Unknown, "bcrypt: password length exceeds 72 bytes"),
        KvError.TakeoverCopying => new(StatusCode.Unavailable, "kvactors: the data of the etcd that this cluster takes over from are still being copied"),
        KvError.TakeoverFollowing =>
            new(
                StatusCode.Unavailable,
                "kvactors: this cluster follows an etcd and takes no writes before the switch (POST /v3/takeover/switch): write to that etcd"),
        KvError.TakeoverOutOfStep => new(StatusCode.FailedPrecondition, "kvactors: this cluster follows no etcd"),
        KvError.EventsFull => new(StatusCode.ResourceExhausted, "kvactors: the events of persistent actors have used up their quota (kv.events.quota-bytes)"),
        KvError.TenantHistoryClaimed => new(
            StatusCode.ResourceExhausted,
            "etcdserver: mvcc: database space exceeded: the tenant's quota is used up by history that others still claim (kvactors tenant list)"),
        KvError.TenantScanTooLarge => new(
            StatusCode.InvalidArgument, "kvactors: the transaction scans more keys than a tenant's write may (kv.tenants.max-scan-keys)"),
        KvError.TooManyLeases => new(StatusCode.ResourceExhausted, "kvactors: too many leases (kv.limits.max-leases)"),
        KvError.TooManyStreams => new(StatusCode.ResourceExhausted, "kvactors: too many open streams (kv.limits.max-streams)"),
        // Go's client, and so Kubernetes, repeats a write only after this code with this text or one other.
        KvError.WriteNotStarted => new(StatusCode.Unavailable, "there is no connection available"),
        KvError.ValueLost => new(StatusCode.DataLoss, "kvactors: the value of an old revision is damaged on this member's disk"),
        KvError.KeyReserved => new(StatusCode.FailedPrecondition, "kvactors: the request covers keys under zookeeper/, which only their own API may change"),
        KvError.HealthUnknownService => new(StatusCode.NotFound, "unknown service"),
        _ => throw new ArgumentOutOfRangeException(nameof(error), error, "an error without a status: add its row here"),
    };
}
