namespace Kv.Gateway.Diagnosis.Findings;

/// <summary>Finds history that fills a limit, and that the leader may not remove, or not yet.</summary>
internal static class HistoryRules
{
    public static IEnumerable<Finding> Find(ClusterFacts cluster)
    {
        if (cluster.History is not { ShortLimit.Length: > 0 } history)
        {
            yield break;
        }

        var title = LimitKind.Of(history.ShortLimit).Title;
        var limit = cluster.FullestLimits.Select(static pair => pair.Limit).FirstOrDefault(limit => limit.Name == history.ShortLimit);
        var outlook = LimitRules.TimeLeft(limit?.SecondsLeft ?? 0);
        var finding = history.IsPromise
            ? new Finding(
                "retention-does-not-fit", Severity.Warning, $"The promised history is filling the {title}. At the limit, writes stop.",
                $"{outlook}Raise the limit, or shorten the retention or the tenant's --history. The retention auto shortens the history as needed.")
            : new Finding(
                "history-at-risk", Severity.Warning, $"History that may be needed is filling the {title}. It is removed when writes are about to stop.",
                $"{outlook}Let the consumer catch up or the tenant compact, or undo the large change if it was a mistake. Or raise the limit.");
        yield return finding with { Value = limit?.Share(), Detail = Words.Labelled("Kept for", history.Claimant) };
    }
}
