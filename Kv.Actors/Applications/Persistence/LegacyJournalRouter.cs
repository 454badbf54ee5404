using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Persistence;
using Kv.Actors.Replication;
using Kv.Actors.Settings;
using Kv.Persistence.Checkpoint;
using Kv.Persistence.Plugins;

namespace Kv.Actors.EventStore;

/// <summary>Routes persistent actors to the member's own log if an earlier build has stored their events there.</summary>
/// <remarks>
/// Nothing is copied into the replicated store. Extensions run on every member, each with a history of its own under the same
/// persistence id, while the store has one history and one writer for an id. Also, a member that is downgraded to that build still finds all its events.
/// </remarks>
/// <param name="system">The persistent actors' system.</param>
/// <param name="findPlugin">Finds the plug-in of the member's log that takes their messages.</param>
internal sealed class LegacyJournalRouter(ActorSystem system, Func<PersistenceExtension, IActorRef> findPlugin)
{
    private readonly EventStoreExtension _extension = EventStoreExtension.For(system);
    private readonly HashSet<string> _ids = new(StringComparer.Ordinal);       // the persistence ids that are routed
    private readonly ConditionalWeakTable<IActorRef, string> _actors = new();    // also by actor: a write of only deferred messages has no id
    private IReadOnlySet<string>? _withSnapshots;
    private IActorRef? _plugin;

    /// <summary>Forwards a message to the plug-in of the member's log if it concerns such an actor.</summary>
    /// <param name="message">A message that a journal or a snapshot store has received.</param>
    /// <param name="self">The plug-in that got it.</param>
    /// <param name="sender">The recipient of the answer.</param>
    /// <returns>False if it is about another actor.</returns>
    public bool Take(object message, IActorRef self, IActorRef sender)
    {
        // Every actor's recovery begins with one of these messages.
        var recovering = message is ReplayMessages or LoadSnapshot;
        if (recovering && _extension.Member is null)
        {
            _extension.WaitAsync().AsTask().PipeTo(self, sender, _ => message);
            return true;
        }

        if ((!recovering && _ids.Count == 0) || IdOf(message) is not { } id || !(recovering ? Has(id) : _ids.Contains(id)))
        {
            return false;
        }

        _ids.Add(id);
        if (message is ReplayMessages replay)
        {
            _actors.AddOrUpdate(replay.PersistentActor, id);
        }

        _plugin ??= findPlugin(Akka.Persistence.Persistence.Instance.Apply(_extension.Member!.NodeSystem));
        _plugin.Tell(message, sender);
        return true;
    }

    private string? IdOf(object message) => message switch
    {
        ReplayMessages replay => replay.PersistenceId,
        LoadSnapshot load => load.PersistenceId,
        WriteMessages write => _actors.TryGetValue(write.PersistentActor, out var id) ? id : null,
        DeleteMessagesTo delete => delete.PersistenceId,
        SaveSnapshot save => save.Metadata.PersistenceId,
        DeleteSnapshot delete => delete.Metadata.PersistenceId,
        DeleteSnapshots delete => delete.PersistenceId,
        _ => null,
    };

    private bool Has(string id)
    {
        var node = _extension.Member!.NodeSystem;
        var storage = StorageExtension.For(node);
        _withSnapshots ??= CheckpointFile.ListIds(storage.Disk, node.Settings.Config.GetString($"{ReferenceConfig.SnapshotStoreId}.dir"));
        return id != RaftActor.Id && (storage.Journal?.Highest(id) > 0 || _withSnapshots.Contains(CheckpointFile.IdOf(id)));
    }
}
