using Kv.Gateway.Protos.Kvactorspb;

namespace Kv.Gateway.Diagnosis.Findings;

/// <summary>Finds clients that keep failing although the cluster works.</summary>
internal static class ClientRules
{
    private const string Ahead = "That follows a restore without a revision bump, or a change to another cluster. Such clients miss changes, so restart them. "
        + "At the next restore, use --bump-revision and --mark-compacted.";

    private const string TooLarge = "Send smaller requests, or raise --max-request-bytes on all members.";

    /// <summary>The first row with a part of the error applies. Healthy clients also meet those that are notices, and recover.</summary>
    private static readonly Cause[] _causes =
    [
        new("authentication failed", Severity.Warning, "log in with a wrong user or password",
            "Give them the current password. The member's log has the user after \"invalid authentication request\"."),
        new("user name is empty", Severity.Warning, "do not log in, although authentication is on", "Give them a user, or a certificate that names one."),
        new("permission denied", Severity.Warning, "lack a permission", "Grant it to their role with 'etcdctl role grant-permission', or correct their keys."),
        new("future revision", Severity.Warning, "ask for revisions that the store has not reached", Ahead),
        new("request is too large", Severity.Warning, "send requests that are too large", TooLarge),
        new("received message larger than max", Severity.Warning, "send requests that are too large", TooLarge),
        new("too many operations", Severity.Warning, "send transactions with too many operations", "Split them, or raise --max-txn-ops on all members."),
        new("not supported for learner", Severity.Warning, "call a learner",
            "Promote it with 'etcdctl member promote', or remove it from their endpoints."),
        new("too many learner", Severity.Warning, "cannot add a learner", "Promote or remove a learner of 'etcdctl member list', or raise --max-learners."),
        new("the v2 API is off", Severity.Warning, "use the v2 API, which is off", "Move them to v3, or start all members with --enable-v2."),
        new("has been compacted", Severity.Notice, "ask for compacted revisions",
            "If they never get through, raise --auto-compaction-retention, or let the client that compacts keep more history."),
        new("lease not found", Severity.Notice, "use leases that have expired", "Check that they renew their leases in time, or choose a longer TTL."),
        new("invalid auth token", Severity.Notice, "use tokens that have expired", "They must log in again. --auth-token-ttl sets the lifetime."),
        new("", Severity.Notice, "make calls that fail", "Check those clients."),
    ];

    public static IEnumerable<Finding> Find(ClusterFacts cluster) =>
        cluster.Members.SelectMany(static member => new[] { Errors(member), FutureWatch(member) }).OfType<Finding>();

    /// <summary>Returns the warnings that members keep logging, also those that no other rule knows.</summary>
    public static IEnumerable<Finding> FindInLogs(ClusterFacts cluster) =>
        from member in cluster.Members
        let warning = member.Health.RepeatedWarning
        where warning is not null
        select new Finding(
            "log-warning", Severity.Notice, $"{member.Name} has logged one warning {TimesOf(warning)}.", "Its log has the other lines.")
        {
            Member = member.Name,
            Value = warning.Count,
            Detail = Words.Labelled("Last line", warning.Last),
        };

    private static string TimesOf(RepeatFigures figures) => $"{Words.Count(figures.Count)} times in {Words.Time(figures.Seconds)}";

    private static Cause CauseOf(RepeatFigures error) => _causes.First(cause => error.Text.Contains(cause.Part, StringComparison.Ordinal));

    private static Finding? Errors(MemberFacts member)
    {
        var errors = member.Health.ClientErrors;
        if (errors.MaxBy(static error => CauseOf(error).Severity) is not { } worst)
        {
            return null;
        }

        var cause = CauseOf(worst);
        return new Finding("client-errors", cause.Severity, $"Clients of {member.Name} {cause.Predicate}: {TimesOf(worst)}.", cause.Advice)
        {
            Member = member.Name,
            Value = worst.Count,
            Detail = string.Join(' ', errors.Select(static error => $"{error.Last}: {error.Text.TrimEnd('.')}.")),
        };
    }

    private static Finding? FutureWatch(MemberFacts member)
    {
        var finding = member.Warn("watch-ahead", null, $"A client of {member.Name} watches from a revision that the store has not reached.", Ahead);
        return member.Health.FutureWatch is { Length: > 0 } watch ? finding with { Detail = $"{watch}." } : null;
    }

    private sealed record Cause(string Part, Severity Severity, string Predicate, string Advice);
}
