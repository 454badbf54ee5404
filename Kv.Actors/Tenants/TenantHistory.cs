using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Requests;
using Kv.Actors.State;
using Kv.Actors.Tenants.Admission;
using Kv.Actors.Tenants.Claims;
using Kv.Actors.Tenants.Records;

namespace Kv.Actors.Tenants;

/// <summary>Compacts the store as the <see cref="HistoryClaims"/> allow. Thread-safe.</summary>
internal sealed class TenantHistory
{
    private readonly RunningCore _node;
    private readonly TenantQuotas _quotas;
    private readonly HistoryClaims _claims;
    private readonly FullTenants _full;
    private readonly EarlyCompaction _early = new();           // only for MaintainAsync, which has one caller

    public TenantHistory(RunningCore node, TenantQuotas quotas)
    {
        var settings = node.Setup.Settings;
        (_node, _quotas) = (node, quotas);
        _claims = new HistoryClaims(settings.Tenants.MaxClaim, settings.AutoCompactionPeriod, settings.AutoCompactionRevisions);
        _full = new FullTenants(_claims);
    }

    /// <inheritdoc cref="EarlyCompaction.Interval"/>
    public TimeSpan MemoryInterval => _early.Interval;

    private StoreRoot Root => _node.Setup.Member.PublishedState.Current;

    private MonotonicTime Now => MonotonicTime.Now(_node.Setup.Shared.Clock);

    /// <inheritdoc cref="HistoryClaims.Oldest"/>
    public HistoryClaim? OldestClaim() => _claims.Oldest(Root, Now);

    /// <summary>Returns the oldest readable revision that a tenant claims; null if it claims none.</summary>
    public long? ClaimOf(StoreRoot root, Tenant tenant)
    {
        var revision = _claims.Of(tenant, root.Tenants, Now);
        return revision == long.MaxValue ? null : Math.Max(revision, Math.Max(1, root.Kv.CompactRevision));
    }

    /// <summary>Whether a tenant was last found to be full only because of others' claims.</summary>
    public bool IsHeldByOthers(Tenant tenant) => _quotas.HeldByOthers.Contains(tenant.Id);

    /// <summary>Executes a tenant's Compact: gives up its claim, and returns when the space that this frees is available.</summary>
    public async Task<Outcome<TResponse>> ReleaseAsync<TResponse>(Tenant tenant, long revision)
        where TResponse : class
    {
        var request = new InternalRaftRequest { HistoryRelease = new HistoryRelease { Tenant = tenant.Id, Revision = revision } };
        var released = await _node.Setup.Proposer.ProposeOwnAsync<TResponse>(request).ConfigureAwait(false);
        if (released.Ok)
        {
            await CompactAsync(_claims.NextCompaction(Root, Now), term: 0).ConfigureAwait(false);
            await FindFullAsync().ConfigureAwait(false);
        }

        return released;
    }

    /// <summary>Compacts if this member is the leader, and returns the tenants that are full.</summary>
    public async Task<IReadOnlyList<FullTenant>> MaintainAsync()
    {
        var (root, raft) = (Root, _node.Setup.Member.Status.Raft);
        var isUnclaimed = OldestClaim() is null && !root.Tenants.IsEmpty;
        var early = FindEarlyCompaction(root);
        if (raft.IsLeader && root.AppliedTerm == raft.Term && !root.Alarms.HasCorrupt)     // before that, it may not know all tenants
        {
            var needsSpace = isUnclaimed && await ScanAsync(() => _full.NeedsCompaction(root)).ConfigureAwait(false);
            var target = _claims.NextCompaction(Root, Now, needsSpace);
            if (early is not null && early.Revision > (target?.Revision ?? 0))
            {
                _node.Logger(nameof(TenantHistory)).Warning(EarlyCompaction.Warning, [("revision", early.Revision)]);
                if (_early.LargeChangeUpTo(early.Revision) is { } large)
                {
                    _node.Logger(nameof(TenantHistory)).Warning(EarlyCompaction.LargeChangeWarning, [("revision", early.Revision), ("change-revision", large)]);
                }

                target = early;
            }

            await CompactAsync(target, raft.Term).ConfigureAwait(false);
        }

        return await FindFullAsync().ConfigureAwait(false);
    }

    /// <summary>Finds the tenants that are full, and updates the errors that their writes get.</summary>
    public async Task<IReadOnlyList<FullTenant>> FindFullAsync()
    {
        var root = Root;
        var mayBeFull = _quotas.HeldByOthers.Count > 0 || root.Tenants.All.Any(root.TenantSpace.IsFull);
        return mayBeFull && !root.Kv.IsReleased ? await ScanAsync(FindFull).ConfigureAwait(false) : [];
    }

    private HistoryClaim? FindEarlyCompaction(StoreRoot root)
    {
        var settings = _node.Setup.Settings;
        var limit = settings.KeyCapacity.InCluster(root.Members, _node.Setup.Member.Status.Self);
        return settings.CompactsEarly && _early.Decide(root, limit, Now) is { } revision ? _claims.ShortenedTo(revision, root, Now) : null;
    }

    private Task<T> ScanAsync<T>(Func<T> scan) => _node.Setup.Shared.Executor.Run("tenant space", scan, CancellationToken.None);

    private IReadOnlyList<FullTenant> FindFull()
    {
        lock (_full)                                           // an older result must not replace a newer one
        {
            var full = _full.Find(Root, Now);
            _quotas.HeldByOthers = full.Where(static entry => entry.Claimant is not null).Select(static entry => entry.Tenant.Id).ToHashSet();
            return full;
        }
    }

    /// <summary>A failure needs no handling, because the leader's next check finds the same work.</summary>
    private async Task CompactAsync(HistoryClaim? target, ulong term)
    {
        if (target is null)
        {
            return;
        }

        var request = new InternalRaftRequest { Compaction = new CompactionRequest { Revision = target.Revision, Physical = true } };
        var compacted = await _node.Setup.Proposer.ProposeOwnAsync<CompactionResponse>(request, term).ConfigureAwait(false);
        if (compacted.Ok)
        {
            _node.Logger(nameof(TenantHistory)).Info("compacted to the oldest claim", [("revision", target.Revision), ("claimed-by", target.Claimant)]);
        }
    }
}
