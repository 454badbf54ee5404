namespace Kv.Client;

/// <summary>Options of a watch.</summary>
/// <example><code>
/// var known = await kv.ListAsync(KvRange.Prefix("services/"));
/// await foreach (var change in kv.WatchAsync(KvRange.Prefix("services/"), new KvWatchOptions { FromRevision = known.Revision + 1 }))
/// {
///     Console.WriteLine(change);                           // nothing is missed between the two; IncludeExisting does both in one
/// }
/// </code></example>
public sealed record KvWatchOptions
{
    internal static KvWatchOptions Default { get; } = new();

    /// <summary>The first revision to report, such as the one after <see cref="KvEntryList.Revision"/>; 0 for changes from now on.</summary>
    public long FromRevision { get; init; }

    /// <summary>
    /// First sends the current content of the range, as after a <see cref="KvEventKind.Reset"/>, then the changes. No change is missed in between.
    /// </summary>
    public bool IncludeExisting { get; init; }

    /// <summary>Includes the previous entry in each event.</summary>
    public bool IncludePrevious { get; init; }
}
