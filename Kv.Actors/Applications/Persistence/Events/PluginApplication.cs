namespace Kv.Actors.Events;

/// <summary>Decides which application's keys a snapshot store or a read journal uses, from its own settings and those of its journal.</summary>
/// <remarks>
/// In release 0.1.0, a snapshot store without an application used the unnamed one, whatever the journal named. Such snapshots may be the only copy of an
/// actor's state. So a snapshot store follows only a journal with <c>share-application = on</c>, which the options types set and 0.1.0 does not have.
/// </remarks>
internal static class PluginApplication
{
    /// <summary>The section that has all snapshot stores.</summary>
    public const string SnapshotStores = "akka.persistence.snapshot-store";

    private const string Journals = "akka.persistence.journal";

    /// <summary>The application of a read journal. It may name another one than its journal, to read that application's events.</summary>
    /// <param name="setting">Returns the actor system's setting with a path; null if it is missing.</param>
    /// <param name="journal">The path of its journal.</param>
    /// <param name="own">Its own setting.</param>
    public static string OfQueries(Func<string, string?> setting, string journal, string? own) => own ?? setting($"{journal}.application") ?? "";

    /// <summary>The application of a snapshot store, and a warning if it may differ from the journal's by mistake.</summary>
    /// <param name="setting">Returns the actor system's setting with a path; null if it is missing.</param>
    /// <param name="path">The snapshot store's path.</param>
    /// <param name="own">Its own setting.</param>
    /// <exception cref="InvalidDataException">The journal shares its application, and the snapshot store names another one.</exception>
    public static (string Name, string? Warning) OfSnapshots(Func<string, string?> setting, string path, string? own)
    {
        var journal = JournalOfSnapshots(setting, path);
        var theirs = journal is null ? own ?? "" : setting($"{journal}.application") ?? "";
        if (own is "" || (own ?? "") == theirs)
        {
            return (own ?? "", null);
        }

        var difference = $"The snapshot store {path} uses {Describe(own ?? "")}, but its journal {journal} uses {Describe(theirs)}.";
        if (setting($"{journal}.share-application") is "on" or "true" or "yes")
        {
            return own is null ? (theirs, null) : throw new InvalidDataException($"{difference} Name the same application in both, or only in the journal.");
        }

        return own is null
            ? ("", $"{difference} Actors may load the snapshots of another application. Set {path}.application to \"{theirs}\" "
                + "if there are no snapshots yet, or to \"\" to keep the stored snapshots.")
            : (own, $"{difference} Applications that share events must also share snapshots.");
    }

    /// <summary>Checks snapshot stores, which Akka starts only when an actor needs them.</summary>
    /// <inheritdoc cref="OfSnapshots" path="/exception"/>
    public static void Check(Func<string, string?> setting, IEnumerable<string> identifiers)
    {
        foreach (var path in identifiers.Select(static identifier => $"{SnapshotStores}.{identifier}").Where(path => IsOurs(setting, path)))
        {
            _ = OfSnapshots(setting, path, setting($"{path}.application"));
        }
    }

    /// <summary>The journal that the settings name; else the default journal for the default snapshot store; else the journal with the same name.</summary>
    private static string? JournalOfSnapshots(Func<string, string?> setting, string path) => new[]
    {
        setting($"{path}.journal"),
        setting($"{SnapshotStores}.plugin") == path ? setting($"{Journals}.plugin") : null,
        path.Replace(SnapshotStores, Journals, StringComparison.Ordinal),
    }.FirstOrDefault(journal => journal is { Length: > 0 } && journal != path && IsOurs(setting, journal));

    private static bool IsOurs(Func<string, string?> setting, string path) => setting($"{path}.class")?.Split(',')[0].Trim()
        is "Kv.Client.Akka.KvJournal" or "Kv.Client.Akka.KvSnapshotStore" or "Kv.Actors.Node.KvJournal" or "Kv.Actors.Node.KvSnapshotStore";

    private static string Describe(string application) => application.Length == 0 ? "the unnamed application" : $"the application \"{application}\"";
}
