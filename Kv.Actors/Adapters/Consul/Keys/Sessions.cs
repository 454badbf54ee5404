using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Actors.Adapters.Consul.Keys;

/// <summary>Creates, renews and destroys sessions. Thread-safe.</summary>
internal sealed class Sessions(StoreClient store, ExpiredLocks expiredLocks)
{
    /// <summary>The lease TTL of a session without a TTL: a hundred years.</summary>
    public const long EndlessTtlSeconds = 100L * 365 * 24 * 3600;

    /// <summary>The longest TTL, as in Consul.</summary>
    public static readonly TimeSpan MaxTtl = TimeSpan.FromDays(1);

    /// <summary>As in Consul, a session lives for twice its TTL, because some clients renew it only when the TTL is over.</summary>
    private const int TtlMultiplier = 2;

    /// <summary>Limit of a session's record for a tenant, whose quota counts every session at the same size.</summary>
    private const int MaxTenantSessionBytes = 2048;

    /// <summary>Creates a session, if its node exists and none of its checks is missing or critical.</summary>
    /// <param name="caller">Becomes the session's owner.</param>
    /// <param name="ttl">The parsed <see cref="Session.Ttl"/>; zero for none.</param>
    /// <exception cref="OperationCanceledException">The caller has gone.</exception>
    public async Task<AdapterError?> CreateAsync(IStoreCaller caller, Session session, TimeSpan ttl)
    {
        var view = await store.ReadAsync(caller).ConfigureAwait(false);
        if ((view.Ok ? PlanCreation(view.Value, session, LeaseId.None).Error : view.Error) is { } rejected)
        {
            return rejected;
        }

        var (lease, isCreated) = (store.NextLeaseId(), false);
        var seconds = ttl > TimeSpan.Zero ? (long)Math.Ceiling(TtlMultiplier * ttl.TotalSeconds) : EndlessTtlSeconds;
        try
        {
            var error = await store.GrantLeaseAsync(lease, seconds, store.RequesterOf(caller)).ConfigureAwait(false)
                ?? await store.WriteAsync(caller, current => PlanCreation(current, session, lease)).ConfigureAwait(false);
            isCreated = error is null;
            return error;
        }
        finally
        {
            if (!isCreated)
            {
                await store.RevokeLeaseAsync(lease).ConfigureAwait(false);     // it may exist even if the grant timed out, and it may be endless
            }
        }
    }

    /// <summary>Renews a session for its TTL, without writing to the log.</summary>
    /// <returns>False if the session has expired.</returns>
    public async Task<AdapterResult<bool>> RenewAsync(StoreView view, Session session)
    {
        if (!SessionAccess.CanRenew(view, session))
        {
            return StoreError.PermissionDenied;
        }

        store.CountRenewal(view);
        return session.Ttl.Length == 0 ? true : await store.RenewLeaseAsync(session.Lease).ConfigureAwait(false);
    }

    /// <summary>Destroys a session for a client.</summary>
    public async Task<AdapterError?> DestroyAsync(StoreView view, Session session) =>
        SessionAccess.CanDestroy(view, session) ? await DestroyAsync(session).ConfigureAwait(false) : StoreError.PermissionDenied;

    /// <summary>Destroys a session, and returns when its keys are released or deleted.</summary>
    public async Task<AdapterError?> DestroyAsync(Session session)
    {
        if (session is { Lease.IsNone: true, Stored: { } stored })
        {
            // It was written through etcd's API.
            var removal = new TxnRequest { Compare = { TxnParts.Unchanged(stored.Key, stored) }, Success = { TxnParts.Remove(stored.Key) } };
            return await store.WriteAsync(store.Member, view => view.Kv.Get(stored.Key)?.ModRevision == stored.ModRevision ? removal : null)
                .ConfigureAwait(false);
        }

        var locked = SessionAccess.LockedBy(store.LocalState, session).ToList();
        var error = await store.RevokeLeaseAsync(session.Lease).ConfigureAwait(false) ?? await expiredLocks.ReleaseAsync(locked).ConfigureAwait(false);

        // Without space, the locks have ended but their lock-delay cannot be stored. The cleanup stores it before any key can be locked again.
        return error == StoreError.NoSpace ? null : error;
    }

    /// <summary>Enumerates the checks with an id on the instances that the caller's machine has registered at any member.</summary>
    private static IEnumerable<(CheckedEntry Owner, CheckEntry Check)> OwnChecksAtMembers(StoreView view, string id, string? machine)
    {
        var (all, visible) = (new ServiceCatalog(view.Kv), ServiceCatalog.VisibleTo(view));
        foreach (var found in all.Members().SelectMany(member => visible.ChecksWithId(member.Node, id, machine)))
        {
            if (machine is not null && found.Owner.Origin is { } origin && Machines.AreSame(all, origin, machine))
            {
                yield return found;
            }
        }
    }

    /// <summary>Checks the caller, the node and the checks. Those that the caller may not see count as missing, except a member and its health.</summary>
    /// <remarks>A member that does not serve Consul's API is not in the catalog, but counts as a healthy node.</remarks>
    private WritePlan PlanCreation(StoreView view, Session session, LeaseId lease)
    {
        if (!SessionAccess.CanCreate(view))
        {
            return StoreError.PermissionDenied;
        }

        var (visible, isMember) = (ServiceCatalog.VisibleTo(view), view.Root.Members.All.Any(member => member.Name == session.Node));
        if (!isMember && visible.At(CatalogKeys.Node(session.Node)) is null)
        {
            return ConsulError.Invalid("Missing node registration");
        }

        var (machine, records) = (Machines.Of(view, store.Node.Settings), new Dictionary<string, string?>());
        foreach (var id in session.Checks)
        {
            var isMemberCheck = isMember && id == CheckDefinition.Member;
            var (owner, check) = (isMemberCheck ? new ServiceCatalog(view.Kv) : visible).ChecksWithId(session.Node, id, machine)
                .OrderBy(found => CatalogAccess.CanWrite(view, found.Owner.Key) ? 0 : 1)
                .ThenBy(found => found.Owner.Origin == machine ? 0 : 1)
                .Concat(isMember && !isMemberCheck ? OwnChecksAtMembers(view, id, machine) : [])
                .FirstOrDefault();
            if (check is null ? !isMemberCheck : check.Status == CheckDefinition.Critical)
            {
                return ConsulError.Invalid(check is null ? $"Missing check '{id}' registration" : $"Check '{id}' is in critical state");
            }

            if (id != CheckDefinition.Member)
            {
                records[id] = owner.Key;
            }
        }

        var value = (session with { Owner = view.User, CheckRecords = records }).ToJson();
        if (value.Length > MaxTenantSessionBytes && view.Root.TenantOf(view.User) is not null)
        {
            return ConsulError.BadRequest($"The session has {value.Length} bytes, but that of a tenant may have {MaxTenantSessionBytes}");
        }

        var txn = new TxnRequest { Success = { TxnParts.Put(ConsulKeys.In(ConsulKeys.Session, session.Id), value, lease) } };
        if (view.User.Length > 0)
        {
            txn.Success.Add(TxnParts.Put(ConsulKeys.In(SessionAccess.MarkersOf(view.User), session.Id), default, lease));
        }

        return txn;
    }
}
