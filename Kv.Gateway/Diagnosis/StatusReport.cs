using System.Text.Json.Serialization;
using Kv.Actors.Model;
using Kv.Gateway.Diagnosis.Findings;

namespace Kv.Gateway.Diagnosis;

/// <summary>The output of <c>kvactors status -w json</c>, so its names must not change.</summary>
/// <param name="Complete">False if findings or their details may be hidden from the user.</param>
internal sealed record StatusReport(
    string Cluster,
    string ServedBy,
    long Revision,
    bool Complete,
    IReadOnlyList<StatusReport.MemberRow> Members,
    IReadOnlyList<StatusReport.LimitRow> Limits,
    IReadOnlyList<Finding> Findings)
{
    /// <summary>The worst severity above a notice, or <c>ok</c>.</summary>
    public string Health => HealthOf(Findings);

    /// <summary>Null from releases up to 0.4.0.</summary>
    public IReadOnlyList<BrokenLink>? BrokenLinks { get; init; }

    /// <summary>Null without a leader, and from releases up to 0.5.0.</summary>
    public HistoryRow? History { get; init; }

    public static StatusReport Of(string cluster, NodeId self, ClusterFacts facts, IReadOnlyList<Finding> findings, bool isComplete)
    {
        var members = facts.Members.Select(member => RowOf(facts, member, findings));
        var limits = facts.FullestLimits.Select(static pair => new LimitRow(pair.Limit.Name, pair.Member.Name, pair.Limit.Used, pair.Limit.Size));
        return new StatusReport(cluster, facts.Find(self.Value)?.Name ?? $"{self}", facts.Revision, isComplete, [.. members], [.. limits], findings)
        {
            BrokenLinks = [.. facts.Links.Select(link => isComplete ? link : link with { Error = null, Exit = null })],
            History = facts.History is { } history ? new HistoryRow(history.Retention, history.OldestRevision, history.Seconds) : null,
        };
    }

    public static string HealthOf(IEnumerable<Finding> findings) =>
        findings.MaxBy(static finding => finding.Severity) is { Severity: > Severity.Notice } worst ? worst.SeverityName : "ok";

    private static MemberRow RowOf(ClusterFacts facts, MemberFacts member, IReadOnlyList<Finding> findings)
    {
        var figures = member.Figures;
        var health = member.HasAnswered ? HealthOf(findings.Where(finding => finding.Member == member.Name)) : "unknown";
        return new MemberRow($"{member.Id}", member.Name, member.State, health)
        {
            Learner = member.IsLearner,
            Replica = member.IsReplica,
            HeardByOthers = member.IsHeardByOthers,
            LacksLeader = member.LacksLeader,
            Version = figures?.Version,
            Lag = facts.LagOf(member),
            LagSeconds = member.LagSeconds,
            SyncP99Seconds = figures is { HasSyncP99Ms: true } ? figures.SyncP99Ms / 1000 : null,
            ResidentBytes = figures?.ResidentBytes,
            UptimeSeconds = figures?.UptimeMs / 1000,
            Bundle = figures is { Bundle.IsEmpty: false } ? MemberBundle.Unpack(figures.Bundle) : null,
        };
    }

    internal sealed record MemberRow(string Id, string Name, string State, string Health)
    {
        public bool Learner { get; init; }

        public bool Replica { get; init; }

        /// <inheritdoc cref="MemberFacts.IsHeardByOthers"/>
        public bool HeardByOthers { get; init; }

        /// <inheritdoc cref="MemberFacts.LacksLeader"/>
        public bool LacksLeader { get; init; }

        public string? Version { get; init; }

        public long? Lag { get; init; }

        /// <inheritdoc cref="MemberFacts.LagSeconds"/>
        public double? LagSeconds { get; init; }

        public double? SyncP99Seconds { get; init; }

        public long? ResidentBytes { get; init; }

        public long? UptimeSeconds { get; init; }

        [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
        public MemberBundle? Bundle { get; init; }
    }

    /// <summary>The leader's retention, and the history that is left. It has at least the given seconds.</summary>
    internal sealed record HistoryRow(string Retention, long OldestRevision, long Seconds);

    /// <summary>A limit, on the member that has used the largest share of it.</summary>
    internal sealed record LimitRow(string Name, string Member, long Used, long Size);
}
