using Kv.Actors.Mvcc;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Tenants;
using Kv.Gateway.Protos.Kvactorspb;

namespace Kv.Gateway.Diagnosis.Findings;

/// <summary>The input of the rules: the members' reports, and the replicated state.</summary>
internal sealed record ClusterFacts(IReadOnlyList<MemberFacts> Members, long Revision)
{
    public IReadOnlyList<AlarmMember> Alarms { get; init; } = [];

    public IReadOnlyList<TenantReport> Tenants { get; init; } = [];

    public MvccStats Store { get; init; }

    /// <summary>By default those in the members' reports.</summary>
    public IReadOnlyList<BrokenLink> Links { get => field ?? BrokenLink.Between(Members); init; }

    public bool HasUsers { get; init; }

    public bool IsTakingOver { get; init; }

    public HotKey? Hot { get; init; }

    /// <summary>Null unless the store was scanned.</summary>
    public LargestKeys? Largest { get; init; }

    public bool HasLeader => Members.Any(static member => member.State == "leader");

    /// <summary>The leader's figures; null without a leader, and from releases up to 0.5.0.</summary>
    public HistoryFigures? History => Members.FirstOrDefault(static member => member.State == "leader")?.Health.History;

    public long OldVersions => Store.Records - Store.Keys;

    public string CompactCommand => CompactionTo(Revision);

    /// <summary>Each limit, on a member that refuses clients, or else has used the largest share of it.</summary>
    public IEnumerable<(MemberFacts Member, LimitFigures Limit)> FullestLimits => Members
        .SelectMany(static member => member.Health.Limits, static (member, limit) => (Member: member, Limit: limit))
        .OrderByDescending(static pair => (pair.Limit.IsRefusing && pair.Limit.Share() > LimitRules.MayRefuse, pair.Limit.Share()))
        .DistinctBy(static pair => pair.Limit.Name);

    public static string CompactionTo(long revision) => $"etcdctl compact --physical --command-timeout=10m {revision}";

    public MemberFacts? Find(ulong id) => Members.FirstOrDefault(member => member.Id.Value == id);

    /// <summary>The number of committed entries that a member has yet to apply; null without its report.</summary>
    public long? LagOf(MemberFacts member)
    {
        var newest = Members.Max(static one => one.Figures?.CommitIndex ?? 0);
        return member.Figures is { } figures ? Math.Max(0, (long)newest - (long)figures.AppliedIndex) : null;
    }

    /// <summary>Returns the best round-trip times that any peer measured to a member. The best counts because a slow member sees all others as slow.</summary>
    public AnswerFigures? AnswersOf(MemberFacts member) => Members
        .SelectMany(static peer => peer.Figures?.Answers ?? [])
        .Where(answers => answers.Member == member.Id.Value && !member.IsDisconnected)
        .MinBy(static answers => (answers.LateSeconds, answers.LongestMs));
}
