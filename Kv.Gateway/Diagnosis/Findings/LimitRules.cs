using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Protos.Kvactorspb;

namespace Kv.Gateway.Diagnosis.Findings;

/// <summary>Finds limits that are nearly used up, and history that will use them up.</summary>
internal static class LimitRules
{
    public const double NearlyFull = 0.8;

    /// <summary>A limit keeps up to a quarter for small clients, so it can refuse a large one below <see cref="NearlyFull"/>.</summary>
    public const double MayRefuse = 0.7;

    public const string HistoryRisk = "even if a watcher, a consumer, a tenant or an undo needs them";

    private const string NeverCompacted = "never-compacted";
    private const double HotShare = 0.2, HotChanges = 600;
    private const long NotableVersions = 10_000;
    private const long AmpleDiskBytes = 2L << 30;

    public static IEnumerable<Finding> Find(ClusterFacts cluster)
    {
        var alarmed = cluster.Alarms.Where(static alarm => alarm.Alarm == AlarmType.Nospace).Select(alarm => AlarmRules.CauseOf(cluster, alarm)).ToList();
        foreach (var (member, limit) in cluster.FullestLimits.Where(static pair => IsShort(pair.Limit)))
        {
            if (LimitKind.Of(limit.Name) is { IsOfStore: true } kind && !alarmed.Contains(kind))
            {
                yield return OfStore(cluster, member, limit);
            }
        }

        foreach (var member in cluster.Members)
        {
            foreach (var limit in member.Health.Limits.Where(static limit => IsShort(limit) && !LimitKind.Of(limit.Name).IsOfStore))
            {
                yield return Explain(cluster, member, limit);
            }

            // Release 0.3.0 does not report the disk's size.
            if (member.Figures is { Health: null, HasDiskFreeBytes: true, DiskFreeBytes: < AmpleDiskBytes and var free })
            {
                yield return member.Warn("data-disk-limit", null, $"The disk of {member.Name} has {ByteSize.Format(free)} left.", LimitKind.FreeSpace);
            }
        }

        if (FindHistory(cluster) is { } history)
        {
            yield return history;
        }

        if (cluster.Hot is { Share: >= HotShare } hot && hot.Share * hot.Changes >= HotChanges)
        {
            var summary = $"One key takes about {Words.Percent(hot.Share)} of the last minute's {Words.Count(hot.Changes)} changes.";
            const string Advice = "Each change adds a version. If that is not intended, fix its client: the web UI lists the clients that write most.";
            yield return new Finding("hot-key", Severity.Notice, summary, Advice) { Value = hot.Share, Detail = $"Key: {hot.Key}.", NeedsLogin = true };
        }
    }

    /// <summary>Whether <see cref="ClusterFacts.Largest"/> would add to a finding.</summary>
    public static bool NamesKeys(Finding finding) =>
        finding.Id == NeverCompacted || LimitKind.All.Any(kind => kind.IsOfStore && finding.Id.StartsWith($"{kind.Name}-", StringComparison.Ordinal));

    /// <summary>Whether a compaction can free a notable part of a limit. A few old versions can fill a quota, but not the memory.</summary>
    public static bool HasHistory(ClusterFacts cluster, LimitKind kind) =>
        kind.IsBytes && cluster.OldVersions > (kind == LimitKind.KeyMemory ? cluster.Store.Keys / 10 : 0);

    /// <summary>Returns the advice for a limit of the store.</summary>
    public static string AdviceFor(ClusterFacts cluster, LimitKind kind) => HasHistory(cluster, kind)
        ? $"The command keeps all keys, and discards {Words.Count(cluster.OldVersions)} old versions {HistoryRisk}. If that is not enough: {kind.Advice}"
        : kind.Advice;

    public static string TimeLeft(double seconds) => seconds > 0 ? $"At the present rate, it is full in {Words.Time(seconds)}. " : "";

    public static string? LargestUserOf(ClusterFacts cluster, LimitKind kind, LimitFigures? limit)
    {
        var keys = kind switch
        {
            _ when kind == LimitKind.Quota => Words.Labelled("Largest, with history", cluster.Largest?.Bytes),
            _ when kind == LimitKind.KeyMemory => Words.Labelled("Largest, with history", cluster.Largest?.Memory),
            _ when kind == LimitKind.Events => Words.Labelled("Largest, with history", cluster.Largest?.EventBytes),
            _ when kind == LimitKind.Leases && limit is not { Holder.Length: > 0 } => Words.Labelled("Keys with leases", cluster.Largest?.Leased),
            _ => null,
        };
        return keys ?? Words.Labelled("Largest user", limit?.Holder);
    }

    /// <summary>The shared memory has no holder while the store takes most of it. The memory for keys is then the limit that matters.</summary>
    private static bool IsShort(LimitFigures limit) =>
        limit is not { Name: "memory", Holder: "" } && limit.Share() > (limit.IsRefusing ? MayRefuse : NearlyFull);

    private static string OutlookOf(LimitFigures limit) => limit.IsRefusing ? "It has refused clients in the last minute. " : TimeLeft(limit.SecondsLeft);

    private static bool HaveVotersRoom(ClusterFacts cluster, string name)
    {
        var limits = cluster.Members.Where(static member => !member.IsLearner).SelectMany(static member => member.Health.Limits);
        var named = limits.Where(limit => limit.Name == name).ToList();
        return named.Count > 0 && !named.Exists(IsShort);
    }

    private static Finding OfStore(ClusterFacts cluster, MemberFacts member, LimitFigures limit)
    {
        var kind = LimitKind.Of(limit.Name);
        if (member.IsReplica && HaveVotersRoom(cluster, limit.Name))
        {
            var advice = $"The voters have room. Give {member.Name} their memory and quotas, and restart it.";
            return Explain(cluster, member, limit) with { Advice = OutlookOf(limit) + advice };
        }

        var finding = Explain(cluster, member, limit) with { Member = null };
        return HasHistory(cluster, kind)
            ? finding with { Advice = OutlookOf(limit) + AdviceFor(cluster, kind), Command = cluster.CompactCommand }
            : finding;
    }

    private static Finding Explain(ClusterFacts cluster, MemberFacts member, LimitFigures limit)
    {
        var kind = LimitKind.Of(limit.Name);
        var severity = limit switch
        {
            { IsRefusing: true } => Severity.Failure,
            _ when kind.IsDisk && IsAmple(member, limit) => Severity.Notice,
            _ => Severity.Warning,
        };
        return new Finding($"{kind.Name}-limit", severity, kind.Describe(member, limit), OutlookOf(limit) + kind.Advice)
        {
            Member = member.Name,
            Value = limit.Share(),
            Detail = kind.IsDisk ? $"The store has {ByteSize.Format(cluster.Store.SizeBytes)}, in {limit.Holder}." : LargestUserOf(cluster, kind, limit),
        };
    }

    /// <summary>A large disk that is full of other files, as on a laptop, can still have room for two more copies of the store.</summary>
    private static bool IsAmple(MemberFacts member, LimitFigures disk) =>
        disk.Size - disk.Used > AmpleDiskBytes + (2 * member.Figures?.DbBytes) && disk.SecondsLeft is 0 or > TimeSpan.SecondsPerHour;

    private static Finding? FindHistory(ClusterFacts cluster)
    {
        var isCompacted = cluster.Members.Any(static member => member.Health.IsCompacted) || cluster.Tenants.Any(static tenant => tenant.HistorySeconds > 0);
        var ofStore = cluster.FullestLimits.Where(static pair => LimitKind.Of(pair.Limit.Name) is { IsOfStore: true, IsBytes: true });
        var share = ofStore.Select(static pair => pair.Limit.Share()).DefaultIfEmpty().Max();
        var isHalfFull = share > 0.5;
        if (isCompacted || cluster.OldVersions <= cluster.Store.Keys || (cluster.OldVersions < NotableVersions && !isHalfFull))
        {
            return null;
        }

        const string Advice = "Unless a client compacts, as Kubernetes does, set --auto-compaction-retention=auto on all members.";
        var summary = $"The history is not compacted. Keys: {Words.Count(cluster.Store.Keys)}; old versions: {Words.Count(cluster.OldVersions)}.";
        var finding = new Finding(NeverCompacted, isHalfFull ? Severity.Warning : Severity.Notice, summary, Advice)
        {
            Value = cluster.OldVersions,
            Detail = Words.Labelled("Most old versions", cluster.Largest?.OldVersions),
        };

        // A limit that is nearly full has the command in its own finding.
        return !isHalfFull || share > NearlyFull ? finding : finding with
        {
            Advice = $"{Advice} The command discards the old versions now, {HistoryRisk}.",
            Command = cluster.CompactCommand,
        };
    }
}
