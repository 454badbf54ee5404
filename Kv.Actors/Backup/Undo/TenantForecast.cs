using Kv.Actors.Mvcc;
using Kv.Actors.State;
using Kv.Actors.Tenants.Records;

namespace Kv.Actors.Undo;

/// <summary>One tenant's part of an <see cref="UndoForecast"/>.</summary>
internal sealed class TenantForecast
{
    /// <param name="compactedTo">As for the <see cref="UndoForecast"/>.</param>
    public TenantForecast(StoreRoot root, Tenant tenant, long compactedTo)
    {
        Tenant = tenant;
        var space = root.TenantSpace;
        if (compactedTo == 0)
        {
            Bytes = space.BytesOf(tenant);
            MemoryBytes = space.MemoryBytesOf(tenant);
            return;
        }

        Bytes = (long)space.LeasesOf(tenant) * TenantSpace.LeaseBytes;
        foreach (var range in space.RangesOf(tenant))
        {
            Add(root.Kv.StatsAfterCompaction(range, compactedTo));
        }
    }

    public Tenant Tenant { get; }

    /// <inheritdoc cref="TenantSpace.BytesOf"/>
    public long Bytes { get; private set; }

    /// <inheritdoc cref="TenantSpace.MemoryBytesOf"/>
    public long MemoryBytes { get; private set; }

    /// <summary>The least quota that suffices.</summary>
    public long QuotaBytes { get; set; }

    /// <summary>The bytes that the tenant's share of the keys' memory lacks; 0 if it suffices.</summary>
    public long MissingShareBytes { get; set; }

    public void Add(in MvccStats growth)
    {
        Bytes += growth.RecordBytes;
        MemoryBytes += growth.KeyMemoryBytes;
    }
}
