using Kv.Actors.State;

namespace Kv.Actors.Snapshots;

/// <summary>The settings of a member's checkpoints and values, from <c>kv.store</c>.</summary>
internal sealed record StoreFileLimits
{
    /// <summary>The size of the values that stay in memory; by default all of them.</summary>
    public long MemoryBytes { get; init; } = 1L << 60;

    /// <summary>The same while the member is short of memory.</summary>
    public long LeastMemoryBytes { get => Math.Min(field, MemoryBytes); init; } = long.MaxValue;

    /// <summary>The memory for the keys of a checkpoint or snapshot.</summary>
    public KeyCapacity Keys { get; init; } = KeyCapacity.Unlimited;

    /// <summary>The target size of a segment.</summary>
    public long SegmentBytes { get; init; } = 64 << 20;

    /// <summary>The average rate at which segments are rewritten while clients write less than that.</summary>
    public long RewriteBytesPerSecond { get; init; } = 32 << 20;

    /// <summary>The average rate at which the scrub reads segments; 0 turns it off.</summary>
    public long ScrubBytesPerSecond { get; init; } = 8 << 20;

    /// <summary>The time between the end of one scrub of all segments and the start of the next.</summary>
    public TimeSpan ScrubInterval { get; init; } = TimeSpan.FromDays(1);
}
