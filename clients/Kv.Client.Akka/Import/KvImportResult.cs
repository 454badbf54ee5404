namespace Kv.Client.Akka;

/// <summary>The totals of one run of <see cref="KvPersistenceImporter"/>.</summary>
/// <param name="Entities">Entities that are now completely imported, by this run or an earlier one.</param>
/// <param name="Events">Events that this run has copied.</param>
/// <param name="Snapshots">Snapshots that this run has copied.</param>
public sealed record KvImportResult(long Entities, long Events, long Snapshots);

/// <summary>Some entities were not imported, or only in part. The message names the first of them.</summary>
public sealed class KvImportException : Exception
{
    private const int Named = 10;

    internal KvImportException(KvImportResult result, IReadOnlyDictionary<string, string> failures, bool hasStopped)
        : base(Describe(failures, hasStopped)) => (Result, Failures) = (result, failures);

    /// <summary>The totals of the run.</summary>
    public KvImportResult Result { get; }

    /// <summary>The reason for each persistence id that was not imported completely.</summary>
    public IReadOnlyDictionary<string, string> Failures { get; }

    private static string Describe(IReadOnlyDictionary<string, string> failures, bool hasStopped) =>
        $"{failures.Count} {(failures.Count == 1 ? "entity was" : "entities were")} not imported. "
            + (hasStopped ? "The import has stopped after so many failures." : "All others were.")
            + string.Concat(failures.Take(Named).Select(static one => $"{Environment.NewLine}  {one.Key}: {one.Value}"));
}
