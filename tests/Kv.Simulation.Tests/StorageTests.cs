using Kv.Simulation.Faults;
using Kv.Testing;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Simulation;

/// <summary>Incremental checkpoints under faults. Each test runs seeds until all listed faults and events have occurred, and every seed must pass.</summary>
[Heavy]
public class StorageTests
{
    private const ulong MaxSeeds = 200;

    [Fact]
    public void Segments_are_rewritten_read_scrubbed_and_sent_under_all_faults() =>
        Reaches(SimPlan.Cluster, StorageEvents.Rewrite, StorageEvents.ValuesInSegments, StorageEvents.Scrub, StorageEvents.SegmentsReceived);

    [Fact]
    public void No_damaged_file_causes_a_wrong_answer_or_a_lost_write() => Reaches(
        SimPlan.Damage,
        [
            .. Enum.GetValues<DamagedFile>().Select(static kind => FileDamage.NameOf(kind)),
            FileDamage.NameOf(isRunning: true, isLeader: true), FileDamage.NameOf(isRunning: true, isLeader: false),
            FileDamage.NameOf(isRunning: false, isLeader: true), FileDamage.NameOf(isRunning: false, isLeader: false),
            StorageEvents.TransferResumed, StorageEvents.StopForDamage, StorageEvents.RefusalForDamage,
        ]);

    [Fact]
    public void Managed_members_repair_damaged_segments_without_an_operator() => Reaches(
        SimPlan.Damage with { Faults = SimPlan.Damage.Faults | FaultKinds.Managed },
        FileDamage.NameOf(DamagedFile.SegmentValues), FileDamage.NameOf(DamagedFile.MissingSegment), StorageEvents.StopForDamage);

    [Fact]
    public void A_lone_member_names_its_damaged_file_and_continues_with_an_intact_copy() =>
        Reaches(SimPlan.Damage with { Members = 1 }, StorageEvents.StopForDamage, StorageEvents.RefusalForDamage);

    [Fact]
    public void A_lone_member_continues_without_a_superseded_value_of_which_there_is_no_copy() => Reaches(
        SimPlan.Damage with { Members = 1, Faults = SimPlan.Damage.Faults | FaultKinds.NoCopy },
        HistoryDamage.Name, StorageEvents.WatchEndedByDamage, StorageEvents.CompactionForDamage);

    [Fact]
    public void A_lone_member_that_is_stopped_right_after_it_lost_a_compared_value_starts_again() =>
        Reaches(SimPlan.Damage with { Members = 1, Faults = FaultKinds.NoCopy | FaultKinds.Stops }, ComparedValueDamage.Name);

    [Fact]
    public void A_cluster_migrates_from_format_1_under_all_faults() => Reaches(SimPlan.Update, StorageEvents.Format1Checkpoint, StorageEvents.Migration);

    private static void Reaches(SimPlan plan, params string[] wanted)
    {
        var (missing, fewestSeeds) = (wanted.ToHashSet(StringComparer.Ordinal), (ulong)TestLength.Of(2, 60));
        for (var done = 0UL; done < MaxSeeds && (missing.Count > 0 || done < fewestSeeds); done++)
        {
            var report = SimRun.Run(SimSeeds.First + done, plan);
            missing.ExceptWith(report.Faults.Keys.Concat(report.Storage.Keys));
        }

        Assert.Empty(missing);
    }
}
