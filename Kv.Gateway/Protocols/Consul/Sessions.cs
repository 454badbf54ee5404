using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;

namespace Kv.Gateway.Consul;

/// <summary>Creates, renews and ends sessions.</summary>
/// <param name="store">Reads and writes.</param>
/// <param name="locks">Settles the keys of those that end.</param>
/// <param name="health">The nodes and checks that they depend on.</param>
internal sealed class Sessions(ConsulStore store, LockKeeper locks, IConsulHealth health)
{
    /// <summary>Longest TTL, as in Consul.</summary>
    public static readonly TimeSpan LongestTtl = TimeSpan.FromDays(1);

    /// <summary>As in Consul, a session lives for up to twice its TTL: there are clients that renew it only when it is over.</summary>
    private const int LivesPerTtl = 2;

    /// <summary>TTL of the lease of a session that has none: a hundred years.</summary>
    private const long Endless = 100L * 365 * 24 * 3600;

    private static readonly TimeSpan _again = TimeSpan.FromSeconds(1);

    /// <summary>Creates a session.</summary>
    /// <param name="session">Its <see cref="Session.Ttl"/> is valid.</param>
    /// <param name="ttl">The same as a time; zero without one.</param>
    /// <exception cref="ConsulRefusal">There is no such node or check, or the check is critical.</exception>
    public async Task CreateAsync(Session session, TimeSpan ttl)
    {
        var root = await store.ConfirmedAsync(store.Stopping).ConfigureAwait(false);
        if (!health.HasNode(root, session.Node))
        {
            throw ConsulRefusal.Error("Missing node registration");
        }

        foreach (var check in session.NodeChecks.Concat(session.ServiceChecks))
        {
            var state = health.StateOf(root, session.Node, check) ?? throw ConsulRefusal.Error($"Missing check '{check}' registration");
            if (state == "critical")
            {
                throw ConsulRefusal.Error($"Check '{check}' is in critical state");
            }
        }

        var lease = store.Node.Leases.NextId();
        var grant = new LeaseGrantRequest { ID = lease.Value, TTL = ttl > TimeSpan.Zero ? (long)Math.Ceiling(LivesPerTtl * ttl.TotalSeconds) : Endless };
        var granted = await store.ProposeAsync<LeaseGrantResponse>(new InternalRaftRequest { LeaseGrant = grant }).ConfigureAwait(false);
        var put = new PutRequest { Key = KvTxn.Wrap(ConsulKeys.In(ConsulKeys.Session, session.Id)), Value = KvTxn.Wrap(session.ToJson()), Lease = lease.Value };
        var error = granted.Ok ? (await store.ProposeAsync<PutResponse>(new InternalRaftRequest { Put = put }).ConfigureAwait(false)).Error : granted.Error;
        if (error != KvError.None)
        {
            await RevokeAsync(lease).ConfigureAwait(false);
            throw ConsulRefusal.Of(error);
        }
    }

    /// <summary>Renews a session for its TTL. Writes nothing.</summary>
    /// <returns>Whether it still lives.</returns>
    public async Task<bool> RenewAsync(Session session)
    {
        if (session.Ttl.Length == 0)
        {
            return true;
        }

        var kept = await store.Node.Leases.KeepAliveAsync(session.Lease).ConfigureAwait(false);
        return kept.Error is KvError.None or KvError.LeaseNotFound ? kept.TtlSeconds > 0 : throw ConsulRefusal.Of(kept.Error);
    }

    /// <summary>Ends a session; returns when its keys are released or deleted.</summary>
    public async Task DestroyAsync(Session session)
    {
        var held = HeldBy(session);
        await RevokeAsync(session.Lease).ConfigureAwait(false);
        await locks.SettleAsync(held).ConfigureAwait(false);
    }

    /// <summary>The keys that a session holds.</summary>
    public List<byte[]> HeldBy(Session session) => [.. store.Node.Leases.Keys.KeysOf(session.Lease)
        .Where(static key => key.AsSpan().StartsWith(ConsulKeys.Lock)).Select(static key => ConsulKeys.NameIn(ConsulKeys.Lock, key).ToArray())];

    /// <summary>Ends the sessions that depend on a check which has become critical.</summary>
    /// <param name="node">The check's node.</param>
    /// <param name="check">Its id; null if the node itself is gone.</param>
    public async Task InvalidateAsync(string node, string? check)
    {
        foreach (var session in Session.List(store.Node.PublishedState.Current.Kv)
            .Where(session => string.Equals(session.Node, node, StringComparison.OrdinalIgnoreCase) && (check is null || session.NodeChecks.Contains(check) || session.ServiceChecks.Contains(check))).ToList())
        {
            await DestroySurelyAsync(session).ConfigureAwait(false);
        }
    }

    /// <summary>Ends a session, however long the store refuses that: nobody else would, and its locks would be held for ever.</summary>
    private async Task DestroySurelyAsync(Session session)
    {
        while (!store.Stopping.IsCancellationRequested)
        {
            try
            {
                await DestroyAsync(session).ConfigureAwait(false);
                return;
            }
            catch (ConsulRefusal)
            {
                await Task.Delay(_again, store.Clock, store.Stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    private async Task RevokeAsync(LeaseId lease)
    {
        var revoked = await store.ProposeAsync<LeaseRevokeResponse>(new InternalRaftRequest { LeaseRevoke = new LeaseRevokeRequest { ID = lease.Value } }).ConfigureAwait(false);
        if (!revoked.Ok && revoked.Error != KvError.LeaseNotFound)
        {
            throw ConsulRefusal.Of(revoked.Error);
        }
    }
}
