using Kv.Actors.Model;
using Kv.Gateway.Protos.Kvactorspb;

namespace Kv.Gateway.Diagnosis.Findings;

/// <summary>A member, as the member that collects the reports sees it.</summary>
/// <param name="Name">Its id if it has no name of its own.</param>
/// <param name="State"><c>leader</c>, <c>follower</c>, <c>learner</c>, <c>replica</c>, <see cref="Unreachable"/> or <see cref="Starting"/>.</param>
/// <param name="Figures">Null without a report.</param>
internal sealed record MemberFacts(NodeId Id, string Name, string State, MemberFigures? Figures)
{
    public const string Unreachable = "unreachable", Starting = "starting";

    public bool IsLearner { get; init; }

    public bool IsReplica { get; init; }

    /// <summary>The age of a replica's data; null for other members, and if it is unknown.</summary>
    public double? LagSeconds => Figures is { HasReplicaLagSeconds: true, ReplicaLagSeconds: var lag } && double.IsFinite(lag) ? lag : null;

    /// <inheritdoc cref="MemberReport.IsIncapable"/>
    public bool IsIncapable { get; init; }

    /// <inheritdoc cref="MemberReport.ClockOffset"/>
    public TimeSpan? ClockOffset { get; init; }

    public IReadOnlyList<string> PeerUrls { get; init; } = [];

    public IReadOnlyList<string> ClientUrls { get; init; } = [];

    /// <summary>Whether it is connected to a member that has reported, although not to the one that collects the reports.</summary>
    public bool IsHeardByOthers { get; init; }

    /// <summary>Whether it has known no leader for longer than an election takes.</summary>
    public bool LacksLeader { get => field || Health.LacksLeader; init; }

    /// <summary>Whether the member that collects the reports has no connection to it.</summary>
    public bool IsDisconnected => State is Unreachable or Starting;

    public bool HasAnswered => Figures is not null || IsIncapable;

    /// <summary>Stands in without a report, and for releases up to 0.3.0.</summary>
    public HealthFigures Fallback { get; init; } = new();

    public HealthFigures Health => Figures?.Health ?? Fallback;

    /// <summary>Creates a warning about this member.</summary>
    public Finding Warn(string id, double? value, string summary, string advice) => new(id, Severity.Warning, summary, advice) { Member = Name, Value = value };
}
