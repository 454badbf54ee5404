using Kv.Actors.Auth;
using Kv.Actors.Lease;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Raft;
using Kv.Actors.Tenants.Records;

namespace Kv.Actors.State;

/// <summary>The whole replicated state at one applied index. Immutable, readable from any thread for any length of time.</summary>
/// <param name="Kv">Keys, values and history.</param>
/// <param name="Leases">Leases granted and not revoked.</param>
/// <param name="Alarms">Alarms raised.</param>
/// <param name="Members">The members of the cluster.</param>
/// <param name="ClusterVersion">The agreed version as <c>major.minor.0</c>, or null before there is one.</param>
/// <param name="AppliedIndex">Last entry applied.</param>
/// <param name="AppliedTerm">That entry's term.</param>
/// <param name="ConfState">Raft's membership as of that entry.</param>
public sealed record StoreRoot(
    MvccRoot Kv,
    LeaseView Leases,
    AlarmSet Alarms,
    MemberSet Members,
    string? ClusterVersion,
    ulong AppliedIndex,
    ulong AppliedTerm,
    ConfState ConfState)
{
    /// <summary>The keys of leases as of the newest applied entry. Unlike the rest, this may be ahead of this root.</summary>
    public required LeaseTable LeaseKeys { get; init; }

    /// <summary>Users, roles, and whether auth is enabled; readers of this root are authorized by it.</summary>
    public AuthState Auth { get; init; } = AuthState.Empty;

    /// <summary>The root passwords with which the members have started.</summary>
    internal GivenPasswords GivenPasswords { get; init; } = GivenPasswords.None;

    /// <summary>The target version of an enabled downgrade, as <c>major.minor.0</c>; null if there is none.</summary>
    public string? DowngradeTarget { get; init; }

    /// <summary>The data version that all members support: <see cref="Apply.DataVersion"/>.</summary>
    public int DataVersion { get; init; } = 1;

    /// <summary>The history that this state belongs to; <see cref="Lineage.None"/> until its members have agreed on one.</summary>
    internal Lineage Lineage { get; init; } = Lineage.None;

    /// <summary>The revision at which the cluster continued when it last went back in time; 0 if it never has.</summary>
    internal long ContinuedAt => Math.Max(Lineage.FirstRevision, Kv.Skipped.End);

    /// <summary>The tenants.</summary>
    internal TenantSet Tenants { get; init; } = TenantSet.Empty;

    /// <summary>The space that the tenants use. Like <see cref="LeaseKeys"/>, it may be ahead of this root.</summary>
    internal TenantSpace TenantSpace { get; init; } = TenantSpace.Empty;

    /// <summary>The stage of taking over from another cluster.</summary>
    public TakeoverState Takeover { get; init; } = TakeoverState.None;

    /// <summary>The elections that the applied entries come from.</summary>
    public TermHistory Terms { get; init; } = TermHistory.Empty;

    /// <summary>Whether no key was ever written, and there is no lease or user.</summary>
    internal bool HasNoClientData => this is { Kv.CurrentRevision: 1, Leases.Count: 0, Auth.Users.Count: 0 };

    /// <summary>Index, term, membership and elections of the last entry applied, as Raft names a snapshot of this state.</summary>
    public SnapshotMeta Meta => new(AppliedIndex, AppliedTerm, ConfState) { Terms = Terms };

    /// <summary>
    /// Checks that a caller may perform administrative operations. Without auth every caller may, except while another cluster's data is being copied, because
    /// its users are copied last.
    /// </summary>
    /// <returns>As <see cref="AuthState.CheckAdmin"/>, or <see cref="KvError.TakeoverCopying"/>.</returns>
    public KvError CheckAdmin(AuthCaller caller) =>
        Takeover.Phase == TakeoverPhase.Copying && !Auth.IsEnabled ? KvError.TakeoverCopying : Auth.CheckAdmin(caller);

    /// <summary>Finds the tenant for which a user's requests and leases count: the one that names the user, or else one whose role the user has.</summary>
    internal Tenant? TenantOf(string user)
    {
        if (Tenants.OfUser(user) is { } named)
        {
            return named;
        }

        return !Tenants.IsEmpty && Auth.Users.TryGetValue(user, out var known) && !known.IsAdmin ? Tenants.OfRoles(known.Roles) : null;
    }

    /// <summary>Finds the tenant of a request: by its user, or by its first key if it has no user.</summary>
    internal Tenant? TenantOf(string user, ReadOnlySpan<byte> key) => user.Length > 0 ? TenantOf(user) : Tenants.OfKey(key);
}
