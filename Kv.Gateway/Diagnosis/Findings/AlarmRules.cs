using Kv.Actors.Membership;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Gateway.Diagnosis.Findings;

/// <summary>Explains alarms and lost values.</summary>
internal static class AlarmRules
{
    private const string Disarm = "etcdctl alarm disarm";

    public static IEnumerable<Finding> Find(ClusterFacts cluster)
    {
        var withLosses = cluster.Members.Where(static member => member.Health.LostValuesEnd > 0);
        var withDamagedKeys = cluster.Members.Where(static member => member.Health.HasDamagedKey);
        var alarms = cluster.Alarms.Select(alarm => Explain(cluster, alarm));
        return alarms.Concat(withDamagedKeys.Select(DamagedKey)).Concat(withLosses.Select(LostValues));
    }

    public static Finding Explain(ClusterFacts cluster, AlarmMember alarm)
    {
        var member = alarm.Alarm == AlarmType.Corrupt ? cluster.Find(alarm.MemberID) : null;
        var finding = alarm.Alarm == AlarmType.Corrupt ? Corrupt(member, alarm) : NoSpace(cluster, CauseOf(cluster, alarm));

        // etcdctl disarms all alarms at once, which would let another corrupt member serve.
        var others = cluster.Alarms.Where(other => other.Alarm == AlarmType.Corrupt && !other.Equals(alarm));
        var mayDisarm = others.All(other => other.MemberID != 0 && cluster.Find(other.MemberID) is null);
        return mayDisarm ? finding : finding with
        {
            Advice = "Disarm no alarm before all corrupt members are removed. Then run kvactors status for the next command.",
            Command = member is null ? null : Removal(member),
        };
    }

    /// <summary>Returns the limit behind a NOSPACE alarm. Release 0.3.0 raises the alarm for memory under a member's id, like that for the quota.</summary>
    public static LimitKind CauseOf(ClusterFacts cluster, AlarmMember alarm)
    {
        var hasOldMember = cluster.Members.Any(static member => member.HasAnswered && member.Figures?.Health is null);
        var isMemoryLikely = ShareOf(LimitKind.Quota) < LimitRules.NearlyFull && ShareOf(LimitKind.KeyMemory) is null or > 0.5;
        return alarm.MemberID == AlarmSet.MemoryId.Value || (hasOldMember && isMemoryLikely) ? LimitKind.KeyMemory : LimitKind.Quota;

        double? ShareOf(LimitKind kind) => cluster.FullestLimits.FirstOrDefault(pair => pair.Limit.Name == kind.Name).Limit?.Share();
    }

    private static Finding NoSpace(ClusterFacts cluster, LimitKind kind)
    {
        var (member, limit) = cluster.FullestLimits.FirstOrDefault(pair => pair.Limit.Name == kind.Name);
        var use = limit is null ? "" : $"{kind.Describe(member, limit)} ";
        var summary = kind == LimitKind.Quota ? "The store is full, so writes are refused." : "The keys have filled their memory, so writes are refused.";
        var canHelp = limit is null || limit.Share() < 1 || LimitRules.HasHistory(cluster, kind) || member.Figures?.Health is null;
        var risk = canHelp && !LimitRules.HasHistory(cluster, kind) ? $" The command below discards old versions, {LimitRules.HistoryRisk}." : "";
        var finding = new Finding($"{kind.Name}-alarm", Severity.Failure, summary, use + LimitRules.AdviceFor(cluster, kind) + risk)
        {
            Value = limit?.Share(),
            Detail = LimitRules.LargestUserOf(cluster, kind, limit),

            // A repeated compaction fails, which must not prevent the next command.
            Command = canHelp ? $"{cluster.CompactCommand}; {Disarm}" : null,
        };
        var hasRoom = limit?.Share() < LimitRules.MayRefuse;
        return hasRoom ? finding with { Advice = $"{use}There is room again, so disarm the alarm.", Command = Disarm } : finding;
    }

    private static Finding Corrupt(MemberFacts? member, AlarmMember alarm)
    {
        var finding = new Finding(
            "corrupt-alarm", Severity.Failure, "The members' data differs and no majority agrees, so writes are refused.",
            "Save each member's data with --save-snapshot. Then replace the members whose data you do not want, and clear the alarm.");
        return member switch
        {
            not null => finding with
            {
                Member = member.Name,
                Summary = $"The data of {member.Name} differs from the others', so writes are refused.",
                Advice = "Unless --manage-members repairs it, remove the member, clear the alarm, and add the member again with an empty data directory.",
                Command = $"{Removal(member)} && {Disarm}",
            },
            _ when alarm.MemberID != 0 => finding with
            {
                Summary = "A removed member still has the CORRUPT alarm, so writes are refused.",
                Advice = "Clear the alarm.",
                Command = Disarm,
            },
            _ => finding,
        };
    }

    private static string Removal(MemberFacts member) => $"etcdctl member remove {member.Id}";

    private static Finding DamagedKey(MemberFacts member) => new(
        "key-damaged", Severity.Failure, $"{member.Name} has a key whose current value is damaged, and a read of it can stop the member.",
        "Overwrite or delete the key, which the member's log names after \"a current value is damaged\". Then check the disk.")
    {
        Member = member.Name,
    };

    private static Finding LostValues(MemberFacts member) => new(
        "value-lost", Severity.Failure, $"{member.Name} has lost values of old revisions, so snapshots and backups fail.",
        "Compact them away. Then take a backup, and check the disk.")
    {
        Member = member.Name,
        Value = member.Health.LostValuesEnd,
        Command = ClusterFacts.CompactionTo(member.Health.LostValuesEnd),
    };
}
