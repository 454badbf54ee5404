using Kv.Persistence.Checkpoint;
using Kv.Simulation.Checkers;
using Kv.Simulation.Machines;

namespace Kv.Simulation.Planted;

/// <summary>Deliberate bugs of incremental checkpoints. Each must be found when the manifest is stored, without a power failure.</summary>
internal static class PlantedStorageFaults
{
    /// <summary>All of them.</summary>
    public static IReadOnlyList<PlantedFault> All { get; } =
    [
        new("a segment is not synced before its manifest", "a disk that skips the syncs of a checkpoint's new segments",
            SkipsSyncs(SnapshotCleanup.SegmentTemporary, FaultKinds.None), 1) { Rule = SegmentChecker.Rule },
        new("a segment's name is not durable before its manifest", "a disk that skips the syncs of the checkpoints' directory",
            SkipsSyncs("/member/snap", FaultKinds.None), 1) { Rule = SegmentChecker.Rule },
        new("a received segment is not synced", "a disk that skips the syncs of segments that come from a leader",
            SkipsSyncs(StoredFiles.PartSuffix, FaultKinds.Network), 9) { Rule = SegmentChecker.Rule },
    ];

    private static SimPlan SkipsSyncs(string suffix, FaultKinds faults) => SimPlan.Cluster with
    {
        Faults = faults,
        Plant = world =>
        {
            foreach (var machine in world.Machines)
            {
                machine.Disk.SkipsSyncOf = path => path.EndsWith(suffix, StringComparison.Ordinal);
            }
        },
    };
}
