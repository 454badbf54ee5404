using Kv.Actors.Retention;
using Kv.Actors.State;

namespace Kv.Actors.AutoCompaction;

/// <summary>Detects a state that has changed too much since the last check to wait for the next: fast writes fill a small store within a second.</summary>
/// <remarks>It keeps no reference to the keys, which would hold compacted history in memory.</remarks>
internal sealed class CheckTrigger(StoreRoot last, StoreCapacity capacity)
{
    private const int StepsPerLimit = 128;

    private readonly long _storeBytes = After(last.Kv.Stats.SizeBytesWithoutEvents, capacity.QuotaBytes);
    private readonly long _eventBytes = After(last.Kv.Stats.EventBytes, capacity.EventQuotaBytes);
    private readonly long _memoryBytes = After(last.Kv.Stats.KeyMemoryBytes, capacity.KeyMemory.Bytes);
    private readonly object _tenants = last.Tenants, _alarms = last.Alarms;

    /// <summary>Whether the store has grown, a tenant has compacted or was changed, or the alarms differ. O(1).</summary>
    public bool IsReachedBy(StoreRoot root)
    {
        var stats = root.Kv.Stats;
        var hasGrown = stats.SizeBytesWithoutEvents > _storeBytes || stats.EventBytes > _eventBytes || stats.KeyMemoryBytes > _memoryBytes;
        return hasGrown || !ReferenceEquals(root.Tenants, _tenants) || !ReferenceEquals(root.Alarms, _alarms);
    }

    private static long After(long used, long size) => size > 0 ? used + (size / StepsPerLimit) : long.MaxValue;
}
