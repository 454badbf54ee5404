using Kv.Actors.Node;
using Kv.Gateway.Diagnosis.Findings;

namespace Kv.Gateway.Diagnosis;

/// <summary>Applies the rules to the members' reports and this member's state. It needs no leader. Thread-safe.</summary>
internal sealed class ClusterDiagnosis(ProtocolContext context)
{
    /// <summary>A healthy member's data is at most an election timeout and this time old. A replica measures its lag only twice a second.</summary>
    private static readonly TimeSpan _ageMargin = TimeSpan.FromSeconds(1);

    private readonly KeyScans _scans = new(context.Clock);

    /// <summary>Returns the facts, with the members in the order of their names.</summary>
    public ClusterFacts FactsOf(MemberReport[] reports)
    {
        var node = context.Node();
        var root = node.PublishedState.Current;
        var members = reports.Select(report => FactsOf(node, report, reports)).OrderBy(static member => member.Name, StringComparer.Ordinal);
        var times = context.Insight.Times;
        var minuteAgo = times.At(context.Clock.GetUtcNow().AddMinutes(-1).ToUnixTimeMilliseconds()) ?? times.First;
        return new ClusterFacts([.. members], root.Kv.CurrentRevision)
        {
            Alarms = [.. root.Alarms.All],
            Tenants = node.Tenants.Reports.ListWithoutLoads(root),
            Store = root.Kv.Stats,
            IsTakingOver = root.Takeover.IsActive,
            Hot = minuteAgo is { } since && !root.Kv.IsPartial ? KeyScan.FindHotKey(root.Kv.History, since.Revision) : null,
            HasUsers = root.Auth.IsEnabled,
        };
    }

    /// <summary>Returns the health of each member that has a report.</summary>
    public MemberHealth[] HealthOf(MemberReport[] reports)
    {
        var node = context.Node();
        var maxAge = node.Settings.ElectionTimeout + _ageMargin;
        return Array.ConvertAll(reports, report => HealthOf(report, FactsOf(node, report, reports), maxAge));
    }

    /// <summary>Returns the findings that a user may see. For root, it scans the keys if a finding is about them.</summary>
    /// <param name="user">Null without a login.</param>
    public async Task<List<Finding>> FindAsync(ClusterFacts facts, string? user, bool isAdmin)
    {
        var root = context.Node().PublishedState.Current;
        var found = FindingRules.Find(facts);
        if (!isAdmin)
        {
            var tenant = root.Tenants.OfUser(user ?? "")?.Name;
            found.RemoveAll(finding => (finding.NeedsLogin && user is null) || (finding.Tenant is not null && finding.Tenant != tenant));
            return found.ConvertAll(static finding => finding with { Detail = null, Command = null });
        }

        if (root.Kv.IsPartial || !found.Exists(LimitRules.NamesKeys))
        {
            return found;
        }

        var largest = await _scans.FindAsync(root.Kv).ConfigureAwait(false);
        return FindingRules.Find(facts with { Largest = largest });
    }

    private static MemberHealth HealthOf(MemberReport report, MemberFacts facts, TimeSpan maxAge)
    {
        var figures = facts.Figures;
        TimeSpan? age = figures is { HasDataAgeSeconds: true, DataAgeSeconds: var seconds } && double.IsFinite(seconds) ? TimeSpan.FromSeconds(seconds) : null;
        var isCurrent = figures is { HasDataAgeSeconds: true } ? age <= maxAge : !facts.LacksLeader;
        return new MemberHealth(
            report.Member, IsReachable: !facts.IsDisconnected || facts.IsHeardByOthers, IsHealthy: facts.HasAnswered && isCurrent,
            figures is { HasTerm: true } ? figures.Term : null, figures?.CommitIndex, age);
    }

    private static MemberFacts FactsOf(KvNode node, MemberReport report, MemberReport[] all)
    {
        var member = report.Member;
        var isConnected = member.Id == node.Status.Self || node.Peers.ConnectedSince(member.Id) is not null;
        var state = member switch
        {
            { Name: "" } when !isConnected => MemberFacts.Starting,
            _ when !isConnected => MemberFacts.Unreachable,
            _ when member.Id.Value == node.Status.Raft.Leader => "leader",
            { IsReplica: true } => "replica",
            { IsLearner: true } => "learner",
            _ => "follower",
        };
        var hasOwnName = member.Name.Length > 0 && all.Count(other => other.Member.Name == member.Name) == 1;
        var name = hasOwnName ? member.Name : $"{member.Id}";

        // A cached report may predate the loss of the member.
        var figures = isConnected ? report.Figures : null;
        return new MemberFacts(member.Id, name, state, figures)
        {
            IsLearner = member.IsLearner,
            IsReplica = member.IsReplica,
            IsIncapable = isConnected && report.IsIncapable,
            ClockOffset = report.ClockOffset,
            PeerUrls = member.PeerUrls,
            ClientUrls = member.ClientUrls,
            IsHeardByOthers = !isConnected && all.Any(other => IsRemote(other) && other.Figures?.Health?.ConnectedPeers.Contains(member.Id.Value) == true),
        };

        bool IsRemote(MemberReport other) => other.Member.Id != node.Status.Self;
    }
}
