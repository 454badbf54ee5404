using Kv.Gateway.Diagnosis;
using Kv.Gateway.Diagnosis.Findings;
using Kv.Gateway.Protos.Kvactorspb;

namespace Kv.Gateway.Commands.ClusterStatus;

/// <summary>Merges the reports of one cluster's members. Each has only the members on its own side of a partition.</summary>
internal static class ReportMerger
{
    /// <summary>Completes the best report with the members that only the others have, and with their findings and links.</summary>
    public static StatusReport Merge(StatusReport best, IEnumerable<StatusReport> others)
    {
        var rows = best.Members.ToList();
        var findings = best.Findings.ToList();
        var links = best.BrokenLinks?.ToList() ?? [];
        foreach (var (report, row) in others.SelectMany(static report => report.Members, static (report, row) => (report, row)))
        {
            var at = rows.FindIndex(known => known.Id == row.Id && known.Version is null);
            if (at < 0 || row.Version is null)
            {
                continue;
            }

            rows[at] = row with { Name = rows[at].Name, State = rows[at].State, HeardByOthers = rows[at].HeardByOthers, Lag = null };
            findings.AddRange(report.Findings.Where(finding => finding.Member == row.Name));
            links.AddRange(report.BrokenLinks?.Where(link => link.From == row.Name) ?? []);
        }

        if (rows.SequenceEqual(best.Members))
        {
            return best;
        }

        var facts = new ClusterFacts([.. rows.Select(FactsOf)], best.Revision) { Links = links };
        findings.RemoveAll(static finding => MemberRules.Ids.Contains(finding.Id));
        findings.InsertRange(0, MemberRules.Find(facts));
        return best with
        {
            Members = [.. rows.Select(row => row.Version is null ? row : row with { Health = HealthOf(row, findings) })],
            Findings = [.. findings.DistinctBy(static finding => finding.Key)],
            BrokenLinks = links,
        };
    }

    /// <summary>Finds the reports with the same cluster id whose leader is not in one cluster with that of the best report.</summary>
    public static IEnumerable<Finding> FindSplits(StatusReport best, IEnumerable<StatusReport> others)
    {
        if (LeaderOf(best) is not { } leader)
        {
            return [];
        }

        var apart = others.Where(report => LeaderOf(report) is { } other && !(Lists(best, other) && Lists(report, leader)));
        return apart.DistinctBy(static report => LeaderOf(report)!.Id).Select(report => new Finding(
            "cluster-split", Severity.Failure,
            $"The endpoints belong to two clusters that both take writes. {leader.Name} leads the one shown here, and {LeaderOf(report)!.Name} the other.",
            "Run this command for each side, and stop the one whose data you do not want: see \"A split cluster\" in docs/operating/recovery.md."));

        static bool Lists(StatusReport report, StatusReport.MemberRow member) => report.Members.Any(row => row.Id == member.Id);
    }

    private static StatusReport.MemberRow? LeaderOf(StatusReport report) => report.Members.FirstOrDefault(static row => row.State == "leader");

    private static string HealthOf(StatusReport.MemberRow row, List<Finding> findings) =>
        StatusReport.HealthOf(findings.Where(finding => finding.Member == row.Name));

    private static MemberFacts FactsOf(StatusReport.MemberRow row) =>
        new(ReleasedOverview.IdOf(row.Id), row.Name, row.State, row.Health == "unknown" ? null : new MemberFigures())
        {
            IsLearner = row.Learner || row.State == "learner",
            IsReplica = row.Replica,
            IsHeardByOthers = row.HeardByOthers,
            LacksLeader = row.LacksLeader,
        };
}
