using Akka.Configuration;

namespace Kv.Actors.Events;

/// <summary>Decides which application's keys a snapshot store or a read journal uses, from its own settings and those of its journal.</summary>
/// <remarks>
/// In release 0.1.0, a snapshot store without an application used the unnamed one, whatever the journal named. Such snapshots may be the only copy of an
/// actor's state. So a snapshot store follows only a journal with <c>share-application = on</c>, which the options types set and 0.1.0 does not have.
/// </remarks>
internal static class PluginApplication
{
    private const string Journals = "akka.persistence.journal";
    private const string SnapshotStores = "akka.persistence.snapshot-store";

    /// <summary>The path of the journal that a read journal belongs to.</summary>
    public static string JournalOfQueries(Config section) => section.GetString("write-plugin", $"{Journals}.kv");

    /// <summary>The application of a read journal. It may name another one than its journal, to read that application's events.</summary>
    public static string OfQueries(Config root, Config section) =>
        section.GetString("application", null) ?? root.GetString($"{JournalOfQueries(section)}.application", "");

    /// <summary>The application of a snapshot store, and a warning if it may differ from the journal's by mistake.</summary>
    /// <param name="root">The actor system's configuration.</param>
    /// <param name="path">The snapshot store's path.</param>
    /// <param name="section">Its settings.</param>
    /// <exception cref="ConfigurationException">The journal shares its application, and the snapshot store names another one.</exception>
    public static (string Name, string? Warning) OfSnapshots(Config root, string path, Config section)
    {
        var own = section.GetString("application", null);
        var journal = JournalOfSnapshots(root, path, section);
        var theirs = journal is null ? own ?? "" : root.GetString($"{journal}.application", "");
        if (own is "" || (own ?? "") == theirs)
        {
            return (own ?? "", null);
        }

        var difference = $"The snapshot store {path} uses {Describe(own ?? "")}, but its journal {journal} uses {Describe(theirs)}.";
        if (root.GetBoolean($"{journal}.share-application"))
        {
            return own is null ? (theirs, null) : throw new ConfigurationException($"{difference} Name the same application in both, or only in the journal.");
        }

        return own is null
            ? ("", $"{difference} Actors may load the snapshots of another application. Set {path}.application to \"{theirs}\" "
                + "if there are no snapshots yet, or to \"\" to keep the stored snapshots.")
            : (own, $"{difference} Applications that share events must also share snapshots.");
    }

    /// <summary>Checks all snapshot stores, which Akka starts only when an actor needs them.</summary>
    /// <inheritdoc cref="OfSnapshots" path="/exception"/>
    public static void Check(Config root)
    {
        foreach (var path in (root.GetConfig(SnapshotStores) ?? Config.Empty).AsEnumerable()
            .Where(static one => one.Value.IsObject()).Select(static one => $"{SnapshotStores}.{one.Key}").Where(path => IsOurs(root, path)))
        {
            _ = OfSnapshots(root, path, root.GetConfig(path));
        }
    }

    /// <summary>The journal that the settings name; else the default journal for the default snapshot store; else the journal with the same name.</summary>
    private static string? JournalOfSnapshots(Config root, string path, Config section) => new[]
    {
        section.GetString("journal", null),
        root.GetString($"{SnapshotStores}.plugin", null) == path ? root.GetString($"{Journals}.plugin", null) : null,
        path.Replace(SnapshotStores, Journals, StringComparison.Ordinal),
    }.FirstOrDefault(journal => journal is { Length: > 0 } && journal != path && IsOurs(root, journal));

    private static bool IsOurs(Config root, string path) => root.GetString($"{path}.class", "").Split(',')[0].Trim()
        is "Kv.Client.Akka.KvJournal" or "Kv.Client.Akka.KvSnapshotStore" or "Kv.Actors.Node.KvJournal" or "Kv.Actors.Node.KvSnapshotStore";

    private static string Describe(string application) => application.Length == 0 ? "the unnamed application" : $"the application \"{application}\"";
}
