using Kv.Actors.Apply;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Protos.Internal;

namespace Kv.Actors.Admission;

/// <summary>A write on its way through the <see cref="RequestGate"/>.</summary>
/// <param name="Caller">The user whose roles must permit it; null if etcd's roles do not apply.</param>
/// <param name="Session">The lease that a module's entry grants; otherwise none.</param>
internal readonly record struct Write(InternalRaftRequest Request, Requester Requester, AuthCaller? Caller, LeaseId Session = default)
{
    /// <summary>The number of keys that a module's entry may write.</summary>
    public long ModulePuts { get; init; } = 1;

    public LeaseId NewLease => Request.LeaseGrant is { } grant ? new LeaseId(grant.ID) : Session;

    /// <summary>Whether it adds keys, leases, users or permissions. A module's entries may be deletions, but only the module can tell.</summary>
    public bool Grows => WriteCost.Of(Request) != default || GrowsAuth;

    public bool GrowsAuth => Request.BodyCase
        is InternalRaftRequest.BodyOneofCase.AuthUserAdd or InternalRaftRequest.BodyOneofCase.AuthRoleAdd
        or InternalRaftRequest.BodyOneofCase.AuthUserGrantRole or InternalRaftRequest.BodyOneofCase.AuthRoleGrantPermission;

    /// <summary>Revocations, logins and the operator's requests never wait for a turn. A module's requests have had theirs.</summary>
    public bool NeedsTurn => Request.BodyCase
        is InternalRaftRequest.BodyOneofCase.Put or InternalRaftRequest.BodyOneofCase.DeleteRange
        or InternalRaftRequest.BodyOneofCase.Txn or InternalRaftRequest.BodyOneofCase.LeaseGrant;
}
