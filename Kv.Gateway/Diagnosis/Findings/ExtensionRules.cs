using Kv.Gateway.Protos.Kvactorspb;

namespace Kv.Gateway.Diagnosis.Findings;

/// <summary>Finds the extensions that keep failing or are stuck.</summary>
internal static class ExtensionRules
{
    private const string FailingAdvice = "The member restarts it, and keeps serving clients. Its log has the exception after \"failed, and starts again\".";

    private const string StuckAdvice = "A handler waits or blocks, and later changes wait. Check the systems that it calls. A restart repeats the change.";

    public static IEnumerable<Finding> Find(ClusterFacts cluster)
    {
        foreach (var member in cluster.Members)
        {
            if (member.Health.Extensions.Where(static one => one.Failures > 0).ToList() is [_, ..] failing)
            {
                var summary = $"{NamesOf(failing)} failed again and again on {member.Name}.";
                var finding = member.Warn("extension-failing", failing.Max(static one => one.Failures), summary, FailingAdvice);
                yield return finding with { Detail = ErrorsOf(failing) };
            }

            if (member.Health.Extensions.Where(static one => one.StuckSeconds > 0).ToList() is [_, ..] stuck)
            {
                var seconds = stuck.Max(static one => one.StuckSeconds);
                var finding = member.Warn("extension-stuck", seconds, $"{NamesOf(stuck)} been stuck on {member.Name} for {Words.Time(seconds)}.", StuckAdvice);
                yield return finding with { Detail = ErrorsOf(stuck) };
            }
        }
    }

    private static string? ErrorsOf(List<ExtensionFigures> extensions) =>
        string.Join(' ', extensions.Select(static one => Words.Labelled(one.Name, one.Error)).OfType<string>()) is { Length: > 0 } errors ? errors : null;

    private static string NamesOf(List<ExtensionFigures> extensions) =>
        extensions is [var only] ? $"The extension {only.Name} has" : $"The extensions {Words.List(extensions.Select(static one => one.Name))} have";
}
