using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Persistence;
using Akka.Persistence.Snapshot;

namespace Kv.Actors.Events;

/// <summary>
/// The Akka.Persistence snapshot store on top of the replicated store. The member and the client each derive from it and supply their access to the store.
/// </summary>
internal abstract class EventSnapshotStore : SnapshotStore
{
    /// <summary>The actor whose request is being handled. Akka's base class passes on only the persistence id.</summary>
    private readonly AsyncLocal<FencedActor?> _asking = new();
    private readonly EventOwnersExtension _owners = EventOwnersExtension.For(Context.System);
    private readonly IEventStore _store;
    private readonly EventKeys _keys;
    private readonly SnapshotRecords _records;
    private readonly PayloadSerializer _payloads;

    /// <summary>Creates the snapshot store.</summary>
    /// <param name="config">The plug-in's configuration section.</param>
    protected EventSnapshotStore(Config config, IEventStore store)
    {
        var root = Context.System.Settings.Config;
        var (application, warning) = PluginApplication.OfSnapshots(key => root.GetString(key, null), Self.Path.Name, config.GetString("application", null));
        if (warning is not null)
        {
            Context.GetLogger().Warning("{0}", warning);
        }

        (_store, _keys) = (store, new EventKeys(application));
        _records = new SnapshotRecords(new RetryingEventStore(store, config.GetTimeSpan("patience", RetryingEventStore.DefaultPatience)), _keys);
        _payloads = PayloadSerializer.Of((ExtendedActorSystem)Context.System, Self.Path.Name);
    }

    /// <inheritdoc/>
    public override async Task<PersistenceHealthCheckResult> CheckHealthAsync(CancellationToken cancellationToken = default)
    {
        var own = await base.CheckHealthAsync(cancellationToken).ConfigureAwait(false);
        return await EventStoreHealth.CheckAsync(_store, _keys, isJournal: false, cancellationToken).ConfigureAwait(false) is { } failure
            ? new PersistenceHealthCheckResult(PersistenceHealthStatus.Degraded, failure.Message, failure, own.Data)
            : own;
    }

    /// <inheritdoc/>
    protected override bool AroundReceive(Receive receive, object message)
    {
        var id = message switch
        {
            SaveSnapshot save => save.Metadata.PersistenceId,
            SaveSnapshotFailure failure => failure.Metadata.PersistenceId,         // the base class then deletes the snapshot with that number
            DeleteSnapshot delete => delete.Metadata.PersistenceId,
            DeleteSnapshots delete => delete.PersistenceId,
            _ => null,
        };
        _asking.Value = id is null ? null : _owners.Find(Sender, id);
        try
        {
            return base.AroundReceive(receive, message);
        }
        finally
        {
            _asking.Value = null;
        }
    }

    /// <inheritdoc/>
    protected override Task<SelectedSnapshot> LoadAsync(string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        JournalTelemetry.MeasureAsync("load_snapshot", persistenceId, _store.Clock, () => ReadAsync(persistenceId, criteria, cancellationToken));

    /// <inheritdoc/>
    protected override Task SaveAsync(SnapshotMetadata metadata, object snapshot, CancellationToken cancellationToken) =>
        JournalTelemetry.MeasureAsync("save_snapshot", metadata.PersistenceId, _store.Clock, () => WriteAsync(metadata, snapshot));

    /// <inheritdoc/>
    protected override Task DeleteAsync(SnapshotMetadata metadata, CancellationToken cancellationToken) => _records.DeleteAsync(
        metadata.PersistenceId, metadata.SequenceNr, metadata.SequenceNr,
        record => metadata.Timestamp == DateTime.MinValue || record.Timestamp <= metadata.Timestamp.Ticks, _asking.Value, cancellationToken);

    /// <inheritdoc/>
    protected override Task DeleteAsync(string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        _records.DeleteAsync(persistenceId, criteria.MinSequenceNr, criteria.MaxSequenceNr, Within(criteria), _asking.Value, cancellationToken);

    private static Predicate<EventRecord> Within(SnapshotSelectionCriteria criteria) =>
        record => record.Timestamp <= criteria.MaxTimeStamp.Ticks && (criteria.MinTimestamp is not { } least || record.Timestamp >= least.Ticks);

    private async Task<SelectedSnapshot> ReadAsync(string id, SnapshotSelectionCriteria criteria, CancellationToken cancel)
    {
        var found = await _records.LoadAsync(id, criteria.MinSequenceNr, criteria.MaxSequenceNr, Within(criteria), cancel).ConfigureAwait(false);
        return found is var (number, record)
            ? new SelectedSnapshot(new SnapshotMetadata(id, number, new DateTime(record.Timestamp, DateTimeKind.Utc)), _payloads.Read(record))
            : null!;
    }

    private Task WriteAsync(SnapshotMetadata metadata, object snapshot)
    {
        var record = _payloads.Write(snapshot, "", "", metadata.Timestamp.Ticks);
        return _records.SaveAsync(metadata.PersistenceId, metadata.SequenceNr, record, Guid.NewGuid().ToString("N"), _asking.Value);
    }
}
