namespace Kv.Actors.Model;

/// <summary>
/// The closed list of failures that a client can cause or encounter. Codes and exact texts are in <c>Kv.Gateway/Transport/Grpc/ErrorMap.cs</c>;
/// docs/reference/semantics/errors.md explains them.
/// </summary>
public enum KvError
{
    /// <summary>No error.</summary>
    None = 0,

    /// <summary>Empty key in a KV request or compare.</summary>
    EmptyKey,

    /// <summary>Ignore_value/ignore_lease on a missing key; txn op with no request set.</summary>
    KeyNotFound,

    /// <summary>Ignore_value together with a value.</summary>
    ValueProvided,

    /// <summary>Ignore_lease together with a lease.</summary>
    LeaseProvided,

    /// <summary>Txn exceeds max-txn-ops, or its ranges scan too many keys.</summary>
    TooManyOps,

    /// <summary>The response to a transaction or a delete could exceed what may be sent. Nothing was written.</summary>
    AnswerTooLarge,

    /// <summary>Txn modifies a key twice.</summary>
    DuplicateKey,

    /// <summary>Read/compact/hash below the compact revision.</summary>
    Compacted,

    /// <summary>Read/compact/hash above the current revision.</summary>
    FutureRev,

    /// <summary>Quota exceeded or NOSPACE alarm active.</summary>
    NoSpace,

    /// <summary>Put with unknown lease; revoke of unknown lease.</summary>
    LeaseNotFound,

    /// <summary>Grant with an ID in use.</summary>
    LeaseExist,

    /// <summary>Grant TTL &gt; 9000000000.</summary>
    LeaseTTLTooLarge,

    /// <summary>Watch stream ended by cancellation.</summary>
    WatchCanceled,

    /// <summary>Member add produced an existing ID.</summary>
    MemberExist,

    /// <summary>Peer URL used by another member.</summary>
    PeerURLExist,

    /// <summary>Strict reconfiguration check.</summary>
    MemberNotEnoughStarted,

    /// <summary>Malformed or missing peer URLs.</summary>
    MemberBadURLs,

    /// <summary>Unknown or removed member ID.</summary>
    MemberNotFound,

    /// <summary>Promote of a voter.</summary>
    MemberNotLearner,

    /// <summary>Learner below 90 % of the leader log.</summary>
    LearnerNotReady,

    /// <summary>Max-learners reached.</summary>
    TooManyLearners,

    /// <summary>Serialised request &gt; max-request-bytes.</summary>
    RequestTooLarge,

    /// <summary>Commit index more than 5000 ahead of applied index.</summary>
    RequestTooManyRequests,

    /// <summary>AuthEnable without a user root.</summary>
    RootUserNotExist,

    /// <summary>AuthEnable while the user root lacks the role root.</summary>
    RootRoleNotExist,

    /// <summary>UserAdd with a name in use.</summary>
    UserAlreadyExist,

    /// <summary>Empty name, or no identity while auth is enabled.</summary>
    UserEmpty,

    /// <summary>Unknown user.</summary>
    UserNotFound,

    /// <summary>RoleAdd with a name in use.</summary>
    RoleAlreadyExist,

    /// <summary>Unknown role.</summary>
    RoleNotFound,

    /// <summary>RoleAdd without a name.</summary>
    RoleEmpty,

    /// <summary>Authenticate with an unknown user or a wrong password.</summary>
    AuthFailed,

    /// <summary>Identity lacks the needed permission.</summary>
    PermissionDenied,

    /// <summary>UserRevokeRole of a role that the user does not have.</summary>
    RoleNotGranted,

    /// <summary>RoleRevokePermission of a permission that the role does not have.</summary>
    PermissionNotGranted,

    /// <summary>Authenticate while disabled.</summary>
    AuthNotEnabled,

    /// <summary>Unknown/expired/malformed token.</summary>
    InvalidAuthToken,

    /// <summary>Forbidden change of root, or invalid permission range.</summary>
    InvalidAuthMgmt,

    /// <summary>Token issued before an auth change (JWT), or auth changed during the request.</summary>
    AuthOldRevision,

    /// <summary>Member knows no leader.</summary>
    NoLeader,

    /// <summary>MoveLeader on a non-leader.</summary>
    NotLeader,

    /// <summary>Leader change while waiting for a read barrier or TTL lookup.</summary>
    LeaderChanged,

    /// <summary>API not enabled for the cluster version.</summary>
    NotCapable,

    /// <summary>Server is shutting down.</summary>
    Stopped,

    /// <summary>Proposal or read barrier not finished within the request timeout.</summary>
    Timeout,

    /// <summary>As <see cref="Timeout"/>, and the leader changed within two election timeouts before.</summary>
    TimeoutDueToLeaderFail,

    /// <summary>As <see cref="Timeout"/>, and the connection to the leader or the quorum was lost since the request began.</summary>
    TimeoutDueToConnectionLost,

    /// <summary>Leader did not apply up to its commit index within 1 s (lease calls, promote).</summary>
    TimeoutWaitAppliedIndex,

    /// <summary>Strict reconfiguration check: peers not connected long enough.</summary>
    Unhealthy,

    /// <summary>CORRUPT alarm active.</summary>
    Corrupt,

    /// <summary>Call not allowed on a learner.</summary>
    NotSupportedForLearner,

    /// <summary>MoveLeader to unknown member or learner.</summary>
    BadLeaderTransferee,

    /// <summary>Peer hash request from another cluster.</summary>
    ClusterIDMismatch,

    /// <summary>RoleGrantPermission without perm.</summary>
    PermissionNotGiven,

    /// <summary>Downgrade before a cluster version exists.</summary>
    ClusterVersionUnavailable,

    /// <summary>Downgrade to a version that is not <c>major.minor</c>.</summary>
    WrongDowngradeVersionFormat,

    /// <summary>Downgrade to a version that is not one minor below the cluster's.</summary>
    InvalidDowngradeTargetVersion,

    /// <summary>Downgrade while another one is in progress.</summary>
    DowngradeInProcess,

    /// <summary>Downgrade cancel while none is in progress.</summary>
    NoInflightDowngrade,

    /// <summary>Request context cancelled inside the server.</summary>
    Canceled,

    /// <summary>A write found no leader within the request timeout. Its text is the same as for a client's own deadline.</summary>
    DeadlineExceeded,

    /// <summary>Metadata client-api-version is not valid UTF-8.</summary>
    InvalidClientAPIVersion,

    /// <summary>Undefined sort_order or sort_target.</summary>
    InvalidSortOption,

    /// <summary>Keep-alive on a leader that lost touch with its quorum.</summary>
    NotPrimaryLessor,

    /// <summary>MoveLeader was not done within the deadline.</summary>
    LeaderTransferTimeout,

    /// <summary>Downgrade with an undefined action.</summary>
    UnknownMethod,

    /// <summary>Consensus refused the proposal: no leader, a transfer running, or too much uncommitted.</summary>
    ProposalDropped,

    /// <summary>RangeStream with a sort order.</summary>
    RangeStreamSort,

    /// <summary>RangeStream with a revision filter.</summary>
    RangeStreamFilter,

    /// <summary>Authenticate for a user that was created without a password.</summary>
    NoPasswordUser,

    /// <summary>Authenticate on a member that has only the public key of JWTs.</summary>
    VerifyOnlyKey,

    /// <summary>A new password of more than 72 bytes.</summary>
    PasswordTooLong,

    /// <summary>Health check of a service that is not served.</summary>
    HealthUnknownService,

    /// <summary>A read while a takeover is copying the other etcd's data.</summary>
    TakeoverCopying,

    /// <summary>A write while another etcd is followed.</summary>
    TakeoverFollowing,

    /// <summary>A step of a take-over that does not fit its state.</summary>
    TakeoverOutOfStep,

    /// <summary>A put of a persistent actor's event while the events' quota is used up.</summary>
    EventsFull,

    /// <summary>A write to keys that only a module of the state machine may change.</summary>
    KeyReserved,

    /// <summary>The request needs a superseded value that is damaged on the member's disk. What a txn wrote stays written.</summary>
    ValueLost,

    /// <summary>A tenant is at its quota only because of history that it has given up, and that others still claim.</summary>
    TenantHistoryClaimed,

    /// <summary>A tenant's write would scan more keys than it may.</summary>
    TenantScanTooLarge,

    /// <summary>The member has no memory for another lease of this client.</summary>
    TooManyLeases,

    /// <summary>The member has no memory for another streaming call of this connection.</summary>
    TooManyStreams,

    /// <summary>A write has found no room among the member's proposals in time. It has changed nothing, and may be repeated.</summary>
    WriteNotStarted,
}
