using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Snapshot;

namespace Kv.Actors.Events;

/// <summary>
/// The Akka.Persistence snapshot store on top of the replicated store. The member and the client each derive from it and supply their access to the store.
/// </summary>
internal abstract class EventSnapshotStore : SnapshotStore
{
    private readonly SnapshotRecords _records;
    private readonly PayloadSerializer _payloads;

    /// <summary>Creates the snapshot store.</summary>
    /// <param name="config">The plug-in's configuration section.</param>
    protected EventSnapshotStore(Config config, IEventStore store) =>
        (_records, _payloads) =
            (new SnapshotRecords(store, new EventKeys(config.GetString("application", ""))), new PayloadSerializer((ExtendedActorSystem)Context.System));

    /// <inheritdoc/>
    protected override async Task<SelectedSnapshot> LoadAsync(string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        await _records.LoadAsync(persistenceId, criteria.MinSequenceNr, criteria.MaxSequenceNr, Within(criteria), cancellationToken).ConfigureAwait(false)
            is var (number, record)
            ? new SelectedSnapshot(new SnapshotMetadata(persistenceId, number, new DateTime(record.Timestamp, DateTimeKind.Utc)), _payloads.Read(record))
            : null!;

    /// <inheritdoc/>
    protected override Task SaveAsync(SnapshotMetadata metadata, object snapshot, CancellationToken cancellationToken) =>
        _records.SaveAsync(
            metadata.PersistenceId, metadata.SequenceNr, _payloads.Write(snapshot, "", "", metadata.Timestamp.Ticks), Guid.NewGuid().ToString("N"));

    /// <inheritdoc/>
    protected override Task DeleteAsync(SnapshotMetadata metadata, CancellationToken cancellationToken) => _records.DeleteAsync(
        metadata.PersistenceId, metadata.SequenceNr, metadata.SequenceNr,
        record => metadata.Timestamp == DateTime.MinValue || record.Timestamp <= metadata.Timestamp.Ticks, cancellationToken);

    /// <inheritdoc/>
    protected override Task DeleteAsync(string persistenceId, SnapshotSelectionCriteria criteria, CancellationToken cancellationToken) =>
        _records.DeleteAsync(persistenceId, criteria.MinSequenceNr, criteria.MaxSequenceNr, Within(criteria), cancellationToken);

    private static Predicate<EventRecord> Within(SnapshotSelectionCriteria criteria) =>
        record => record.Timestamp <= criteria.MaxTimeStamp.Ticks && (criteria.MinTimestamp is not { } least || record.Timestamp >= least.Ticks);
}
