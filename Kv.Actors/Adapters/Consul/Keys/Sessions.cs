using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.State;

namespace Kv.Actors.Adapters.Consul.Keys;

/// <summary>Creates, renews and destroys sessions. Thread-safe.</summary>
internal sealed class Sessions(StoreClient store, ExpiredLocks expiredLocks)
{
    /// <summary>The longest TTL, as in Consul.</summary>
    public static readonly TimeSpan MaxTtl = TimeSpan.FromDays(1);

    /// <summary>As in Consul, a session lives for twice its TTL, because some clients renew it only when the TTL is over.</summary>
    private const int TtlMultiplier = 2;

    /// <summary>The lease TTL of a session without a TTL: a hundred years.</summary>
    private const long EndlessTtlSeconds = 100L * 365 * 24 * 3600;

    /// <summary>Creates a session, if its node exists and none of its checks is missing or critical.</summary>
    /// <param name="session">The new session.</param>
    /// <param name="ttl">The parsed <see cref="Session.Ttl"/>; zero for none.</param>
    public async Task<AdapterError?> CreateAsync(Session session, TimeSpan ttl)
    {
        var root = await store.ReadLinearizableAsync(store.Stopping).ConfigureAwait(false);
        if ((root.Ok ? CheckHealth(root.Value, session) : root.Error) is { } rejected)
        {
            return rejected;
        }

        var lease = store.NextLeaseId();
        var seconds = ttl > TimeSpan.Zero ? (long)Math.Ceiling(TtlMultiplier * ttl.TotalSeconds) : EndlessTtlSeconds;
        var error = await store.GrantLeaseAsync(lease, seconds).ConfigureAwait(false) ?? await PutAsync(session, lease).ConfigureAwait(false);
        if (error is null)
        {
            return null;
        }

        // The lease may exist even if the grant timed out, and it may be endless.
        return await store.RevokeLeaseAsync(lease).ConfigureAwait(false) ?? error;
    }

    /// <summary>Renews a session for its TTL, without writing to the log.</summary>
    /// <returns>False if the session has expired.</returns>
    public async Task<Result<bool>> RenewAsync(Session session) =>
        session.Ttl.Length == 0 ? true : await store.RenewLeaseAsync(session.Lease).ConfigureAwait(false);

    /// <summary>Destroys a session for a client, which needs write permission for every key that the session has locked.</summary>
    public async Task<AdapterError?> DestroyAsync(StoreView view, Session session) =>
        view.Access.IsUnlimited || LockedBy(session).TrueForAll(name => view.Access.CanWrite(ConsulKeys.In(ConsulKeys.Kv, name)))
            ? await DestroyAsync(session).ConfigureAwait(false)
            : StoreError.PermissionDenied;

    /// <summary>Destroys a session, and returns when its keys are released or deleted.</summary>
    public async Task<AdapterError?> DestroyAsync(Session session)
    {
        var locked = LockedBy(session);
        return await store.RevokeLeaseAsync(session.Lease).ConfigureAwait(false) ?? await expiredLocks.ReleaseAsync(locked).ConfigureAwait(false);
    }

    /// <summary>Checks the session's node and checks. A member that does not serve Consul's API is not in the catalog, but counts as a healthy node.</summary>
    private static ConsulError? CheckHealth(StoreRoot root, Session session)
    {
        var catalog = new ServiceCatalog(root.Kv);
        var isMember = root.Members.All.Any(member => member.Name == session.Node);
        if (!isMember && catalog.Node(session.Node) is null)
        {
            return ConsulError.Invalid("Missing node registration");
        }

        foreach (var check in session.NodeChecks.Concat(session.ServiceChecks))
        {
            var status = catalog.Check(session.Node, check)?.Check.Status ?? (isMember && check == CheckDefinition.Member ? CheckDefinition.Passing : null);
            if (status is null or CheckDefinition.Critical)
            {
                return ConsulError.Invalid(status is null ? $"Missing check '{check}' registration" : $"Check '{check}' is in critical state");
            }
        }

        return null;
    }

    private async Task<AdapterError?> PutAsync(Session session, LeaseId lease)
    {
        var put = TxnParts.Put(ConsulKeys.In(ConsulKeys.Session, session.Id), session.ToJson(), lease).RequestPut;
        return StoreError.Of((await store.ProposeAsync<PutResponse>(new InternalRaftRequest { Put = put }).ConfigureAwait(false)).Error);
    }

    private List<byte[]> LockedBy(Session session) =>
    [
        .. store.LocalState.LeaseKeys.KeysOf(session.Lease)
            .Where(static key => key.AsSpan().StartsWith(ConsulKeys.Lock))
            .Select(static key => ConsulKeys.NameIn(ConsulKeys.Lock, key).ToArray()),
    ];
}
