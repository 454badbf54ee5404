using Kv.Actors.Model;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Requests;
using Kv.Actors.Retention;
using Kv.Actors.State;
using Kv.Actors.Tenants.Admission;
using Kv.Actors.Tenants.Claims;
using Kv.Actors.Tenants.Records;

namespace Kv.Actors.Tenants;

/// <summary>Releases the tenants' <see cref="HistoryClaims"/>, and finds the tenants that are full. It never compacts. Thread-safe.</summary>
internal sealed class TenantHistory(RunningCore node, TenantQuotas quotas, HistoryClaims claims)
{
    private const int MaxPolls = 100;

    private static readonly TimeSpan _pollInterval = TimeSpan.FromMilliseconds(20);

    private readonly FullTenants _full = new(claims);

    private StoreRoot Root => node.Setup.Member.PublishedState.Current;

    private MonotonicTime Now => MonotonicTime.Now(node.Setup.Shared.Clock);

    /// <inheritdoc cref="HistoryClaims.Oldest"/>
    public HistoryClaim? OldestClaim() => claims.Oldest(Root, Now);

    /// <summary>Returns the oldest readable revision that a tenant claims; null if it claims none.</summary>
    public long? ClaimOf(StoreRoot root, Tenant tenant)
    {
        var revision = claims.Of(tenant, root.Tenants, Now);
        return revision == long.MaxValue ? null : Math.Max(revision, Math.Max(1, root.Kv.CompactRevision));
    }

    /// <summary>Whether a tenant was last found to be full only because of others' claims.</summary>
    public bool IsHeldByOthers(Tenant tenant) => quotas.HeldByOthers.Contains(tenant.Id);

    /// <summary>Executes a tenant's Compact, which gives up its claim. A full tenant waits briefly for the room that the leader can now make.</summary>
    public async Task<Outcome<TResponse>> ReleaseAsync<TResponse>(Tenant tenant, long revision)
        where TResponse : class
    {
        var request = new InternalRaftRequest { HistoryRelease = new HistoryRelease { Tenant = tenant.Id, Revision = revision } };
        var released = await node.Setup.Proposer.ProposeOwnAsync<TResponse>(request).ConfigureAwait(false);
        if (released.Ok)
        {
            await WaitForRoomAsync(tenant.Id).ConfigureAwait(false);
            await FindFullAsync().ConfigureAwait(false);
        }

        return released;
    }

    /// <summary>Finds the tenants that are full, and updates the errors that their writes get.</summary>
    public async Task<IReadOnlyList<FullTenant>> FindFullAsync()
    {
        var root = Root;
        var mayBeFull = quotas.HeldByOthers.Count > 0 || root.Tenants.All.Any(root.TenantSpace.IsFull);
        return mayBeFull && !root.Kv.IsReleased ? await ScanAsync(FindFull).ConfigureAwait(false) : [];
    }

    private static Tenant? FullTenantIn(StoreRoot root, int id) =>
        !root.Kv.IsReleased && root.Tenants.Find(id) is { } tenant && root.TenantSpace.IsFull(tenant) ? tenant : null;

    /// <summary>The wait has an end, because the leader may have a longer retention than this member.</summary>
    private async Task WaitForRoomAsync(int id)
    {
        var root = Root;
        if (FullTenantIn(root, id) is not { } tenant || !await ScanAsync(() => _full.CanGetRoom(root, tenant, Now)).ConfigureAwait(false))
        {
            return;
        }

        for (var polls = 0; polls < MaxPolls && FullTenantIn(Root, id) is not null; polls++)
        {
            await Task.Delay(_pollInterval, node.Setup.Shared.Clock).ConfigureAwait(false);
        }
    }

    private Task<T> ScanAsync<T>(Func<T> scan) => node.Setup.Shared.Executor.Run("tenant space", scan, CancellationToken.None);

    private IReadOnlyList<FullTenant> FindFull()
    {
        lock (_full)                                           // an older result must not replace a newer one
        {
            var full = _full.Find(Root, Now);
            quotas.HeldByOthers = full.Where(static entry => entry.Claimant is not null).Select(static entry => entry.Tenant.Id).ToHashSet();
            return full;
        }
    }
}
