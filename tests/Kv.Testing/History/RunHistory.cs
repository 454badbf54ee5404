namespace Kv.Testing.History;

/// <summary>The observations of all clients of one run, with the checks over them.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record RunHistory
{
    /// <summary>All requests.</summary>
    public required IReadOnlyList<Operation> Operations { get; init; }

    /// <summary>All watchers.</summary>
    public IReadOnlyList<WatchLog> Watches { get; init; } = [];

    /// <summary>All leases.</summary>
    public IReadOnlyList<LeaseLog> Leases { get; init; } = [];

    /// <summary>All members after the run; empty to leave them out.</summary>
    public IReadOnlyList<MemberState> Members { get; init; } = [];

    /// <summary>The state at the start of the run; an empty store by default.</summary>
    public KvState? Initial { get; init; }

    /// <summary>Whether watchers must have received every event by the end, because the cluster was healthy and they had enough time.</summary>
    public bool WatchersCaughtUp { get; init; }

    /// <summary>The highest compaction revision. Earlier states are deleted, so watchers may not receive them.</summary>
    public long CompactedTo { get; init; }

    /// <summary>
    /// The revisions of all compaction requests; a stricter alternative to <see cref="CompactedTo"/>. A watch may start at such a revision,
    /// and only the changes of exactly that revision may lack their previous state.
    /// </summary>
    public IReadOnlyCollection<long> Compactions { get; init; } = [];

    /// <summary>The time by which every abandoned lease must have expired; null skips this check.</summary>
    public Moment? LeasesEndedBy { get; init; }

    /// <summary>Time for which a lease may outlive its TTL.</summary>
    public TimeSpan LeaseGrace { get; init; }

    /// <summary>Number of steps after which the checker gives up.</summary>
    public long MaxSteps { get; init; } = LinearizabilityChecker.DefaultMaxSteps;

    /// <summary>Runs all checks. Most of them need the order of writes, so they run only if the history is linearizable.</summary>
    /// <remarks>
    /// An unobserved revision may have two explanations, such as an unanswered write or the expiry of a lease. If the members' final state
    /// contradicts the first explanation, or the search gives up, it is repeated with that state as a last read. That read rules out a wrong choice
    /// only at the end of the history, so the search may give up before it has backtracked far enough. A third search therefore tries expiries first.
    /// </remarks>
    public CheckResult Check()
    {
        Operation[] history = [.. Operations, .. Leases.Select(static l => l.Expiry())];
        var result = CheckAll(history);
        var contradictsMembers = result.Violations.Any(static violation => violation.Rule == ClusterChecker.StateRule);
        var membersMayDecide = result.Order.Verdict == Verdict.Undecided && Members.Count > 0;
        if (!contradictsMembers && !membersMayDecide)
        {
            return result;
        }

        var lastRead = LastRead(history, Members[0]);
        var repeated = CheckAll(history, lastRead);
        if (repeated.Order.Verdict == Verdict.Undecided)
        {
            repeated = CheckAll(history, lastRead, prefersExpiries: true);
        }

        return repeated.Ok ? repeated : result;
    }

    private static Operation LastRead(Operation[] history, MemberState member)
    {
        var last = history.SelectMany(static one => (Moment[])[one.Call, one.Return]).Where(static moment => moment != Moment.Never)
            .DefaultIfEmpty().MaxBy(static moment => moment.Order);
        return new Operation(
            member.Member, new KvRequest.Range("\0", "\0"), new KvAnswer.Range(member.Keys, member.Keys.Count) { Revision = member.Revision }, Fate.Answered,
            last with { Order = last.Order + 1 }, last with { Order = last.Order + 2 });
    }

    /// <param name="history">All operations.</param>
    /// <param name="lastRead">An additional read that is used only to find the order; its time says nothing about when a lease expired.</param>
    /// <param name="prefersExpiries">Whether the search tries expiries before unanswered writes.</param>
    private CheckResult CheckAll(Operation[] history, Operation? lastRead = null, bool prefersExpiries = false)
    {
        var checkedOrder = LinearizabilityChecker.Check(lastRead is null ? history : [.. history, lastRead], Watches, Initial, MaxSteps, prefersExpiries);
        if (!checkedOrder.Ok)
        {
            return new CheckResult(
                checkedOrder, null, [new Violation(checkedOrder.Verdict == Verdict.Undecided ? "undecided" : "not linearizable", checkedOrder.Explanation)]);
        }

        var writes = WriteOrder.From(checkedOrder.Order, Initial);
        var clock = RevisionClock.From(history, Watches);
        return new CheckResult(checkedOrder, writes,
        [
            .. ClusterChecker.AcknowledgedWrites(history, writes),
            .. PastReadChecker.Check(history, writes),
            .. Watches.SelectMany(w => WatchChecker.Check(w, writes, WatchersCaughtUp ? writes.Last : 0, IsPreviousCompacted)),
            .. Leases.SelectMany(l => LeaseChecker.Check(l, history, writes, clock, LeasesEndedBy, LeaseGrace)),
            .. ClusterChecker.Members(Members, writes),
        ]);
    }

    private bool IsPreviousCompacted(long revision) => revision <= CompactedTo || Compactions.Contains(revision);
}

/// <summary>The result of <see cref="RunHistory.Check"/>.</summary>
/// <param name="Order">The checker's verdict.</param>
/// <param name="Writes">The changes of each revision; null if there is no valid order.</param>
/// <param name="Violations">The violations found.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record CheckResult(LinearizabilityResult Order, WriteOrder? Writes, IReadOnlyList<Violation> Violations)
{
    /// <summary>Whether no violation was found.</summary>
    public bool Ok => Violations.Count == 0;

    /// <inheritdoc/>
    public override string ToString() => Ok ? Order.ToString() : string.Join('\n', Violations);
}
