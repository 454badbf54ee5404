using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.State;

namespace Kv.Actors.Retention;

/// <summary>A compaction that is due.</summary>
/// <param name="Limit">The name of the limit whose room is short; null if the history has expired.</param>
/// <param name="Passed">The oldest of the spared history that it removes; null for none.</param>
internal sealed record DueCompaction(long Revision, string? Limit = null, HistoryClaim? Passed = null);

/// <summary>A limit of the store whose room is short, and the claimant of the history that fills it.</summary>
/// <param name="IsPromise">Whether writes stop at the limit. Otherwise the history is removed just before.</param>
internal sealed record HeldHistory(string Limit, string Claimant, bool IsPromise);

/// <summary>Decides every compaction that no client has asked for. Only the leader runs it, with its own settings. Not thread-safe.</summary>
/// <remarks>
/// <code>
///  the history                          expires                 if room is short     if writes are about to stop
///  promised                             after its period        stays                stays
///  claimed by a tenant until Compact    after maxClaim          stays                goes, except for a tenant's quota
///  unread by a consumer                 not with auto           stays                goes
///  a large delete or overwrite          with the retention      stays                goes
///  all other                            with the retention      its older half goes  its older half goes
/// </code>
/// Spared history goes in small steps, the oldest first. A failed compaction needs no handling, because the next decision finds the same work.
/// </remarks>
internal sealed class HistoryRule(HistoryClaims claims)
{
    /// <summary>The time that the store has to clear an alarm after a compaction, before the alarm causes another.</summary>
    private static readonly TimeSpan _alarmDelay = TimeSpan.FromSeconds(4);

    /// <summary>The writes that were in progress at a compaction raise the alarm of the quota within this time.</summary>
    private static readonly TimeSpan _disarmPeriod = TimeSpan.FromSeconds(10);

    /// <summary>The time until the history is scanned again for a limit that has to wait, unless writes are about to stop.</summary>
    private static readonly TimeSpan _scanInterval = TimeSpan.FromSeconds(10);

    private readonly Dictionary<(string Name, int Tenant), Meter> _meters = [];
    private readonly SparedHistory _spared = new(claims.Samples);
    private (long Revision, MonotonicTime Next) _expiry;
    private MonotonicTime _alarmCountsFrom, _disarmsUntil;
    private int _tenantsVersion;

    /// <summary>The history that keeps room short as of the last decision; null for none. A promise comes first.</summary>
    public HeldHistory? Held { get; private set; }

    /// <summary>Returns the compaction that is due; null for none. It scans the history only if room is short or history has expired.</summary>
    public DueCompaction? Decide(StoreRoot root, StoreCapacity capacity, MonotonicTime now)
    {
        var kind = claims.Retention.KindIn(root);
        if (kind == RetentionKind.Unset || root.Kv.IsPartial || root.Takeover.IsActive || root.Alarms.HasCorrupt)
        {
            Held = null;
            return null;
        }

        if (root.Kv.FinishedCompactRevision < root.Kv.CompactRevision)
        {
            _alarmCountsFrom = now.Plus(_alarmDelay);
            return null;
        }

        var due = FindExpired(root, kind, now) ?? MakeRoom(root, capacity, now);
        if (due is not null)
        {
            _alarmCountsFrom = now.Plus(_alarmDelay);
        }

        if (kind == RetentionKind.Auto && due?.Limit == StoreLimit.Quota)
        {
            _disarmsUntil = now.Plus(_disarmPeriod);
        }

        return due;
    }

    /// <summary>Returns the alarms of the quota to disarm, because <c>auto</c> has just made room. A burst of writes can be faster than a compaction.</summary>
    public IReadOnlyList<AlarmMember> FindOutdatedAlarms(StoreRoot root, StoreCapacity capacity, MonotonicTime now)
    {
        if (now >= _disarmsUntil)
        {
            return [];
        }

        var quota = StoreLimit.OfQuota(root, capacity.QuotaBytes);
        return quota.Free >= WriteReserve.LeastOf(quota) ? [.. StoreLimit.QuotaAlarmsIn(root.Alarms)] : [];
    }

    private static long KeysThatFit(MvccRoot keys, StoreCapacity capacity)
    {
        var inMemory = capacity.KeyMemory.Bytes / LargeChanges.BytesPerKey;
        var recordBytes = Math.Max(1, keys.Stats.RecordBytes / Math.Max(1, keys.Stats.Records));
        return capacity.QuotaBytes > 0 ? Math.Min(inMemory, capacity.QuotaBytes / recordBytes) : inMemory;
    }

    private DueCompaction? FindExpired(StoreRoot root, RetentionKind kind, MonotonicTime now)
    {
        var compacted = Math.Max(1, root.Kv.CompactRevision);
        if (now < _expiry.Next && compacted >= _expiry.Revision)
        {
            return null;
        }

        var claimed = claims.Oldest(root, now)?.Revision ?? long.MaxValue;
        var revision = kind == RetentionKind.Auto ? Math.Min(claimed, claims.Samples.At(HistoryRetention.AutoPeriod, now)) : claimed;
        if (revision <= compacted)
        {
            return null;
        }

        if (kind == RetentionKind.Auto && SparedHistory.FindUnread(root.Kv, revision) is { } unread)
        {
            revision = unread.Revision;
        }

        _expiry = (revision, now.Plus(claims.Retention.Interval));
        return revision > compacted ? new DueCompaction(revision) : null;
    }

    private DueCompaction? MakeRoom(StoreRoot root, StoreCapacity capacity, MonotonicTime now)
    {
        if (root.Tenants.Version != _tenantsVersion)           // their keys may have changed
        {
            _tenantsVersion = root.Tenants.Version;
            _meters.Clear();
        }

        var situation = new Situation(root, claims.OldestPromise(root, now), claims.Oldest(root, now), KeysThatFit(root.Kv, capacity), now);
        var outcomes = StoreLimit.AllOf(root, capacity).Select(limit => Consider(limit, situation)).ToList();
        Held = outcomes.Select(static outcome => outcome.Held).OfType<HeldHistory>().MaxBy(static held => held.IsPromise);
        return outcomes.Select(static outcome => outcome.Due).OfType<DueCompaction>().MaxBy(static due => due.Revision);
    }

    private (DueCompaction? Due, HeldHistory? Held) Consider(StoreLimit limit, Situation situation)
    {
        var meter = MeterOf(limit);
        var reserve = meter.Reserve.Update(limit, situation.Now);
        var isAlarmed = limit.HasAlarm && situation.Now >= _alarmCountsFrom;
        var isUrgent = limit.Free < reserve || isAlarmed;
        if (!isUrgent && !limit.MayBeShort)
        {
            return default;
        }

        meter.Ledger.Update(situation.Root.Kv, limit);
        if (!isUrgent && !limit.IsShortBy(meter.Ledger.TotalBytes))
        {
            return default;
        }

        var need = isUrgent
            ? new Need(LeastBytes: isAlarmed ? 1 : limit.SmallestStep, UrgentBytes: Math.Max(reserve, (2 * reserve) - limit.Free))
            : new Need(LeastBytes: Math.Max(limit.SmallestStep, limit.Free / 8), UrgentBytes: null);
        var (due, spared) = Shorten(limit, need, meter, situation);

        // A tenant that is full has its own findings.
        return (due, limit.Tenant is null ? FindHeld(limit, meter.Ledger, situation.Promise, spared) : null);
    }

    /// <summary>Returns the compaction for a limit whose room is short, or else the spared history that prevents one.</summary>
    private (DueCompaction? Due, HistoryClaim? Spared) Shorten(StoreLimit limit, Need need, Meter meter, Situation situation)
    {
        var ledger = meter.Ledger;
        var half = ledger.RevisionThatFrees(Math.Max(ledger.TotalBytes / 2, need.UrgentBytes ?? need.LeastBytes));

        // A tenant that needs room gets all that it has released, but nothing that anyone claims.
        var wanted = limit.Tenant is { } tenant ? Math.Max(half, situation.Root.Tenants.CompactedBy(tenant)) : half;
        var binding = limit.Tenant is null ? situation.Promise : situation.Oldest;
        var target = Math.Min(wanted, binding?.Revision ?? long.MaxValue);
        if (ledger.FreedBy(target) < need.LeastBytes)
        {
            return default;
        }

        var spared = situation.Oldest?.Revision < target ? situation.Oldest : null;
        if (need.UrgentBytes is not { } urgentBytes)
        {
            return ShortenUpTo(target, spared, limit, need, meter, situation);
        }

        spared = HistoryClaim.Older(spared, _spared.FindFirst(situation.Root.Kv, spared?.Revision ?? target, situation.KeysThatFit, situation.Now));
        if (spared is null)
        {
            return (new DueCompaction(target, limit.Name), null);
        }

        // Older history goes first, unless it frees so little that its compaction only delays the one that helps.
        var needed = Math.Min(target, ledger.RevisionThatFrees(urgentBytes));
        if (needed <= spared.Revision || ledger.FreedBy(spared.Revision) >= limit.SmallestStep)
        {
            return (new DueCompaction(SparedHistory.IsLargeChange(spared) ? Math.Min(needed, spared.Revision) : spared.Revision, limit.Name), null);
        }

        return (new DueCompaction(needed, limit.Name, spared), null);
    }

    /// <summary>Shortens the history while writes have room, and so passes nothing that is spared.</summary>
    /// <param name="claimed">A tenant's claim before the target; null for none.</param>
    private (DueCompaction? Due, HistoryClaim? Spared) ShortenUpTo(
        long target, HistoryClaim? claimed, StoreLimit limit, Need need, Meter meter, Situation situation)
    {
        if (claimed is not null && meter.Ledger.FreedBy(claimed.Revision) < need.LeastBytes)
        {
            return (null, claimed);
        }

        if (situation.Now < meter.Wait.Until)
        {
            return (null, meter.Wait.For);
        }

        var spared = HistoryClaim.Older(claimed, _spared.FindFirst(situation.Root.Kv, claimed?.Revision ?? target, situation.KeysThatFit, situation.Now));

        // The history before a large change stays too, because an undo rarely names the very last revision before it.
        if (spared is not null && (SparedHistory.IsLargeChange(spared) || meter.Ledger.FreedBy(spared.Revision) < need.LeastBytes))
        {
            meter.Wait = (spared, situation.Now.Plus(_scanInterval));
            return (null, spared);
        }

        return (new DueCompaction(spared?.Revision ?? target, limit.Name), null);
    }

    private static HeldHistory? FindHeld(StoreLimit limit, HistoryLedger ledger, HistoryClaim? promise, HistoryClaim? spared)
    {
        if (promise is not null && ledger.FreedBy(promise.Revision) is var free && limit.Without(free).IsShortBy(ledger.TotalBytes - free))
        {
            return new HeldHistory(limit.Name, promise.Claimant, IsPromise: true);
        }

        return spared is null ? null : new HeldHistory(limit.Name, spared.Claimant, IsPromise: false);
    }

    private Meter MeterOf(StoreLimit limit)
    {
        var key = (limit.Name, limit.Tenant?.Id ?? 0);
        return _meters.TryGetValue(key, out var meter) ? meter : _meters[key] = new Meter();
    }

    /// <summary>The inputs of one decision that are the same for all limits.</summary>
    private sealed record Situation(StoreRoot Root, HistoryClaim? Promise, HistoryClaim? Oldest, long KeysThatFit, MonotonicTime Now);

    /// <param name="LeastBytes">A compaction that frees less is not made.</param>
    /// <param name="UrgentBytes">The bytes to free because writes are about to stop; null while they have room.</param>
    private readonly record struct Need(long LeastBytes, long? UrgentBytes);

    /// <summary>The state of one limit between decisions.</summary>
    private sealed class Meter
    {
        public HistoryLedger Ledger { get; } = new();

        public WriteReserve Reserve { get; } = new();

        /// <summary>The spared history that the last scan has found.</summary>
        public (HistoryClaim? For, MonotonicTime Until) Wait { get; set; }
    }
}
