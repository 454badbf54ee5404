using Kv.Actors.State;

namespace Kv.Actors.Replication;

/// <summary>The time and size limits of a <see cref="StoreActor"/>.</summary>
/// <param name="CompactStepRecords">History records one compaction step may examine.</param>
/// <param name="CompactPause">Wait between two such steps; zero is none.</param>
/// <param name="SlowApply">A turn that takes longer than this is logged.</param>
/// <param name="ApplyTurn">The length of a turn; applying then continues in another turn.</param>
internal sealed record StoreLimits(int CompactStepRecords, TimeSpan CompactPause, TimeSpan SlowApply, TimeSpan ApplyTurn)
{
    /// <summary>Whether each write is published by itself. A salvage needs that, because the next write may need a lost value and stop the node.</summary>
    public bool PublishesEachWrite { get; init; }

    /// <summary>This member's memory for keys.</summary>
    public KeyCapacity Keys { get; init; } = KeyCapacity.Unlimited;

    /// <summary>The memory of the values that are not read from files.</summary>
    public long ValueMemoryBytes { get; init; } = long.MaxValue;
}
