using Akka.Actor;
using Akka.Configuration;
using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>The journal and the snapshot store that an import writes. It bypasses their actors, and so their event adapters.</summary>
internal sealed class ImportTarget
{
    /// <summary>Connects as the plug-ins do.</summary>
    /// <exception cref="ArgumentException">A target is not a plug-in of this package.</exception>
    public ImportTarget(ExtendedActorSystem system, KvImportOptions options)
    {
        var journal = SectionOf(system, options.TargetJournal, typeof(KvJournal), nameof(options.TargetJournal));
        var patience = journal.GetTimeSpan("patience", RetryingEventStore.DefaultPatience);
        var store = ClientEventStore.Create(system, journal);
        (Store, Keys) = (new RetryingEventStore(store, patience), new EventKeys(journal.GetString("application", "")));
        (Writer, Events) = (new EventWriter(store, Keys, patience), PayloadSerializer.Of(system, options.TargetJournal));
        SnapshotPayloads = PayloadSerializer.Of(system, options.TargetSnapshotStore);
        if (options.SourceSnapshotStore is not null)
        {
            var snapshots = SectionOf(system, options.TargetSnapshotStore, typeof(KvSnapshotStore), nameof(options.TargetSnapshotStore));
            var (application, _) = PluginApplication.OfSnapshots(
                key => system.Settings.Config.GetString(key, null), options.TargetSnapshotStore, snapshots.GetString("application", null));
            Snapshots = new SnapshotRecords(new RetryingEventStore(ClientEventStore.Create(system, snapshots), patience), new EventKeys(application));
        }
    }

    public RetryingEventStore Store { get; }

    public EventKeys Keys { get; }

    public EventWriter Writer { get; }

    public PayloadSerializer Events { get; }

    public PayloadSerializer SnapshotPayloads { get; }

    /// <summary>The snapshots; null if none are imported.</summary>
    public SnapshotRecords? Snapshots { get; }

    private static Config SectionOf(ActorSystem system, string path, Type plugin, string option) =>
        system.Settings.Config.GetString($"{path}.class", null) is { } name && Type.GetType(name) == plugin
            ? system.Settings.Config.GetConfig(path)
            : throw new ArgumentException(
                $"{option} is {path}, which is not a plug-in of Kv.Client.Akka. Add it with WithKvPersistence and the client URLs of the members.");
}
