using Kv.Testing;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Simulation.ContinuousBackups;

/// <summary>The continuous backup under faults of the members and of the bucket.</summary>
[Heavy]
public class ContinuousBackupTests
{
    private const ulong MaxSeeds = 100;

    [Fact]
    public void A_restore_to_any_point_equals_the_model_under_all_faults()
    {
        HashSet<string> missing =
        [
            BackupEvents.Gap, BackupEvents.ExpiredBase, BackupEvents.DeletedSegment, BackupEvents.RebuiltRevision, BackupEvents.RebuiltTime,
            BackupEvents.RebuiltLatest, BackupEvents.Refusal, BackupEvents.Takeover, BackupEvents.RestoredCluster, BucketFaults.Overflow,
            BackupEvents.RebuiltVerified, BackupEvents.DamagedUpload, BackupEvents.Repaired,
            .. Enum.GetValues<BucketFault>().Skip(1).Select(static fault => BucketFaults.NameOf(fault, isForAll: false)),
        ];
        for (var done = 0UL; done < MaxSeeds && (missing.Count > 0 || done < (ulong)TestLength.Of(3, 60)); done++)
        {
            var report = SimRun.Run(SimSeeds.First + done, SimPlan.Backup);
            missing.ExceptWith(report.Faults.Keys.Concat(report.Storage.Keys));
        }

        Assert.Empty(missing);
    }

    [Fact]
    public void A_seed_gives_the_same_history_although_the_encrypted_objects_differ()
    {
        var plan = SimPlan.Backup with { FaultTime = TimeSpan.FromSeconds(15), Plant = static world => world.Bucket!.AddKey() };
        foreach (var seed in SimSeeds.Of(1, 20))
        {
            var (once, again) = (SimRun.Run(seed, plan), SimRun.Run(seed, plan));
            Assert.Equal((once.Hash, once.Events), (again.Hash, again.Events));
        }
    }
}
