using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.State;
using Kv.Actors.Tenants.Admission;
using Kv.Actors.Tenants.Records;

namespace Kv.Actors.Undo;

/// <summary>The least limits under which the gate admits all transactions of an undo, and which the result stays below.</summary>
/// <remarks>It is exact while no other client writes. A transaction that only deletes is never refused, so it needs nothing.</remarks>
internal sealed class UndoForecast
{
    private readonly StoreRoot _root;
    private readonly KeyMemoryLimit _limit;
    private readonly long _compactedTo;
    private readonly Dictionary<int, TenantForecast> _tenants = [];
    private long _revision;

    /// <param name="compactedTo">Assumes a finished compaction to this revision, which takes a scan of the store; 0 for the state as it is.</param>
    public UndoForecast(StoreRoot root, KeyMemoryLimit limit, long compactedTo = 0)
    {
        _root = root;
        _limit = limit;
        _compactedTo = compactedTo;
        _revision = root.Kv.CurrentRevision;
        Stats = compactedTo == 0 ? root.Kv.Stats : root.Kv.StatsAfterCompaction(KeyRange.All, compactedTo) with { Leases = root.Kv.Stats.Leases };
    }

    /// <summary>The store's sizes after the transactions so far.</summary>
    public MvccStats Stats { get; private set; }

    public bool HasPuts { get; private set; }

    /// <summary>The bytes that the limit of the keys' memory lacks; 0 if it suffices.</summary>
    public long MissingMemoryBytes { get; private set; }

    /// <summary>A limit of the keys' memory that suffices, also for the shares of tenants.</summary>
    public long AmpleMemoryBytes { get; private set; }

    public long QuotaBytes { get; private set; }

    public long EventQuotaBytes { get; private set; }

    /// <summary>The tenants whose keys are written, by their ids.</summary>
    public IEnumerable<TenantForecast> Tenants => _tenants.Values.OrderBy(static forecast => forecast.Tenant.Id);

    /// <summary>Adds the next transaction. It reads no value.</summary>
    public void Add(IReadOnlyList<UndoStep> batch)
    {
        _revision++;
        var puts = batch.Where(static step => step.Old is not null).ToList();
        var owners = puts.Where(static step => !TenantKeys.IsHealthResult(step.Key)).Select(OwnerOf).OfType<TenantForecast>().Distinct().ToList();
        if (puts.Count > 0)
        {
            RequireQuotas(puts);
            RequireMemory(owners, mustClearAlarm: !HasPuts && _root.Alarms.HasNoMemory);
            HasPuts = true;
        }

        foreach (var step in batch)
        {
            var growth = _root.Kv.GrowthBy(NextVersion(step), _compactedTo);
            Stats = Stats.Plus(growth);
            OwnerOf(step)?.Add(growth);
        }

        if (puts.Count > 0)
        {
            RequireMemory(owners, mustClearAlarm: false);
            owners.ForEach(static owner => owner.QuotaBytes = owner.Bytes + 1);
        }
    }

    private void RequireQuotas(List<UndoStep> puts)
    {
        var cost = default(WriteCost);
        foreach (var step in puts)
        {
            cost = cost.Plus(WriteCost.OfPut(step.Key, step.Old!.ValueLength));
        }

        QuotaBytes = Math.Max(QuotaBytes, WriteAdmission.LeastQuota(cost, Stats));
        EventQuotaBytes = Math.Max(EventQuotaBytes, WriteAdmission.LeastEventQuota(cost, Stats));
    }

    private void RequireMemory(List<TenantForecast> owners, bool mustClearAlarm)
    {
        var usableBytes = mustClearAlarm ? _limit.ClearingBytes : _limit.Bytes;
        MissingMemoryBytes = Math.Max(MissingMemoryBytes, _limit.UsedBy(Stats) + 1 - usableBytes);

        // A tenant may use at least seven eighths of the limit, so a sixth more leaves some room. A higher limit counts more of the tombstones.
        var mostBytes = (_limit with { Bytes = long.MaxValue }).UsedBy(Stats);
        AmpleMemoryBytes = Math.Max(AmpleMemoryBytes, mostBytes + (mostBytes / 6));
        foreach (var owner in owners)
        {
            var share = TenantShare.OfKeyMemory(_limit, Stats, owner.MemoryBytes);
            owner.MissingShareBytes = Math.Max(owner.MissingShareBytes, share.IsUsedUp ? share.Used + 1 - share.Size : 0);
        }
    }

    /// <summary>Returns the record that a step writes, without the bytes of its value.</summary>
    private KeyVersion NextVersion(UndoStep step)
    {
        var revision = new Revision(_revision, 0);
        if (step.Old is not { } old)
        {
            return KeyVersion.Tombstone(step.Key, revision);
        }

        var createRevision = step.Current?.CreateRevision ?? _revision;
        var version = (step.Current?.Version ?? 0) + 1;
        var fields = new VersionFields(revision, createRevision, version, old.Lease, old.ValueLength, Checksum: 0);
        return new KeyVersion(step.Key, fields, holder: Array.Empty<byte>(), offset: 0);
    }

    private TenantForecast? OwnerOf(UndoStep step)
    {
        if (_root.Tenants.OfKey(step.Key) is not { } tenant)
        {
            return null;
        }

        if (!_tenants.TryGetValue(tenant.Id, out var forecast))
        {
            forecast = new TenantForecast(_root, tenant, _compactedTo);
            _tenants[tenant.Id] = forecast;
        }

        return forecast;
    }
}
