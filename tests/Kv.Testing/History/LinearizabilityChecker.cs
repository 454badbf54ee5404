namespace Kv.Testing.History;

/// <summary>Decides whether a history is linearizable: whether a store that executes one request at a time could have given these answers.</summary>
/// <remarks>
/// If the answers have revisions, one search covers the whole store; it is nearly linear, because the revisions order the writes. Otherwise keys are
/// independent registers, and each group of keys that operations connect is searched separately. Failed operations, reads with an unknown outcome and
/// reads of earlier states (see <see cref="PastReadChecker"/>) are left out of the order, but the latter narrow the search.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public static class LinearizabilityChecker
{
    /// <summary>Number of model steps after which the search gives up. They take a few seconds.</summary>
    public const long DefaultMaxSteps = 20_000_000;

    /// <summary>Checks a history.</summary>
    /// <param name="history">The operations in any order, with a <see cref="KvRequest.Revoke"/> of unknown outcome for each lease that may expire.</param>
    /// <param name="watches">The watchers' events, which reveal the effects of writes with an unknown outcome. <see cref="WatchChecker"/> checks them.</param>
    /// <param name="initial">The state at the start of the history; an empty store by default.</param>
    /// <param name="maxSteps">Number of steps after which the search gives up.</param>
    public static LinearizabilityResult Check(
        IReadOnlyList<Operation> history, IReadOnlyList<WatchLog>? watches = null, KvState? initial = null, long maxSteps = DefaultMaxSteps) =>
        Check(history, watches, initial, maxSteps, prefersExpiries: false);

    /// <summary>Checks a history, with a choice of <see cref="LinearizabilitySearch.PrefersExpiries"/>.</summary>
    internal static LinearizabilityResult Check(
        IReadOnlyList<Operation> history, IReadOnlyList<WatchLog>? watches, KvState? initial, long maxSteps, bool prefersExpiries)
    {
        Operation[] relevant = [.. history.Where(static o => o.Fate != Fate.Failed && !o.ReadsThePast && (o.Fate == Fate.Answered || o.Request.MayWrite))];
        var revisions = relevant.Any(static o => o.Answer is { Revision: > 0 });
        var model = new KvModel(revisions);
        if (revisions)
        {
            var hints = RevisionHints.From(history, watches ?? []);
            if (hints.Conflict is { } conflict)
            {
                return new LinearizabilityResult(Verdict.NotLinearizable, [], conflict, 0);
            }

            var narrowed = Search(hints);
            if (narrowed.Verdict != Verdict.NotLinearizable || !hints.RemoveSpansOfPastReads())
            {
                return narrowed;
            }

            // If a wrong read of an earlier state has ruled out every order, PastReadChecker needs an order to report that read.
            var widened = Search(hints);
            return widened.Ok ? widened : narrowed;
        }

        var none = RevisionHints.From([], []);
        var (order, steps) = (new List<Operation>(), 0L);
        foreach (var part in KeyPartition.Split(relevant))
        {
            var result = new LinearizabilitySearch(model, initial ?? KvState.Empty, part, none, maxSteps - steps).Run();
            steps += result.Steps;
            if (!result.Ok)
            {
                return result with { Steps = steps };
            }

            order.AddRange(result.Order);
        }

        return new LinearizabilityResult(Verdict.Linearizable, order, "", steps);

        LinearizabilityResult Search(RevisionHints hints) =>
            new LinearizabilitySearch(model, initial ?? KvState.Empty, relevant, hints, maxSteps) { PrefersExpiries = prefersExpiries }.Run();
    }
}
