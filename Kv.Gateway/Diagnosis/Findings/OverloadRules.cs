using Kv.Gateway.Protos.Kvactorspb;

namespace Kv.Gateway.Diagnosis.Findings;

/// <summary>Finds members whose clients are refused or answered too late, because more requests arrive than they can serve.</summary>
internal static class OverloadRules
{
    /// <summary>An overload is measured several times a second, so an older figure means that it has ended.</summary>
    private const double PresentSeconds = 3;

    public static IEnumerable<Finding> Find(ClusterFacts cluster) => cluster.Members.Select(Find).OfType<Finding>();

    private static Finding? Find(MemberFacts member)
    {
        (string Requests, OverloadFigures? Figures)[] kinds = [("writes", member.Health.WriteOverload), ("reads", member.Health.ReadOverload)];
        var worst = kinds.MaxBy(static kind => (IsPresent(kind.Figures), kind.Figures?.LostShare));
        if (worst.Figures is not { } figures)
        {
            return null;
        }

        var isPresent = IsPresent(figures);
        var state = isPresent ? "is overloaded" : $"was overloaded {Words.Time(figures.SecondsAgo)} ago";
        var (cause, remedy) = Explain(figures.Shortage);
        var summary = $"{member.Name} {state}: {Words.Percent(figures.LostShare)} of its waiting {worst.Requests} were refused or answered too late.";
        return member.Warn("overload", figures.LostShare, summary, $"{cause} Slow the busiest client down, or {remedy}.") with
        {
            Severity = isPresent ? Severity.Failure : Severity.Warning,
            Detail = Words.Labelled("Busiest client", figures.Client),
        };
    }

    private static bool IsPresent(OverloadFigures? figures) => figures is { SecondsAgo: < PresentSeconds };

    private static (string Cause, string Remedy) Explain(string shortage) => shortage switch
    {
        "cpu" => ("It is short of CPU.", "give the member more CPU"),
        "disk" => ("Its disk is the bottleneck.", "move its data to a faster disk"),
        "leader" => ("It waits for the leader.", "check the leader's CPU and disk, and the network"),
        "followers" => ("It waits for its followers.", "check their CPU and disks, and the network"),
        "network" => ("Its responses wait for the network or for their clients.", "check the network and the clients' CPU"),
        _ => ($"It is short of {shortage}.", "ask a member of the newest release for advice"),
    };
}
