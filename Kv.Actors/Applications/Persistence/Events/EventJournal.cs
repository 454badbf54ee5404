using System.Collections.Immutable;
using Akka.Actor;
using Akka.Configuration;
using Akka.Persistence;
using Kv.Persistence.Plugins;

namespace Kv.Actors.Events;

/// <summary>
/// The Akka.Persistence journal on top of the replicated store. The member and the client each derive from it and supply their access to the store.
/// </summary>
internal abstract class EventJournal : PromptJournal
{
    /// <summary>The actor whose request is being handled. Akka's base class passes on only the persistence id.</summary>
    private readonly AsyncLocal<EventOwner?> _asking = new();
    private readonly EventOwnersExtension.Owners _owners;
    private readonly IEventStore _store;
    private readonly EventKeys _keys;
    private readonly EventWriter _writer;
    private readonly EventReader _reader;
    private readonly PayloadSerializer _payloads;
    private readonly Address _address;

    /// <summary>Creates the journal.</summary>
    /// <param name="config">The plug-in's configuration section.</param>
    protected EventJournal(Config config, IEventStore store)
    {
        var system = (ExtendedActorSystem)Context.System;
        (_store, _keys, _payloads, _address) =
            (store, new EventKeys(config.GetString("application", "")), PayloadSerializer.Of(system, Self.Path.Name), system.Provider.DefaultAddress);
        var patience = config.GetTimeSpan("patience", RetryingEventStore.DefaultPatience);
        (_writer, _reader) = (new EventWriter(store, _keys, patience), new EventReader(new RetryingEventStore(store, patience), _keys));
        _owners = EventOwnersExtension.For(system).Of(Self.Path.Name);
    }

    /// <inheritdoc/>
    public override async Task<PersistenceHealthCheckResult> CheckHealthAsync(CancellationToken cancellationToken = default)
    {
        var own = await base.CheckHealthAsync(cancellationToken).ConfigureAwait(false);
        return await EventStoreHealth.CheckAsync(_store, _keys, isJournal: true, cancellationToken).ConfigureAwait(false) is { } failure
            ? new PersistenceHealthCheckResult(PersistenceHealthStatus.Degraded, failure.Message, failure, own.Data)
            : own;
    }

    /// <inheritdoc/>
    protected override bool AroundReceive(Receive receive, object message)
    {
        try
        {
            _asking.Value = message switch
            {
                ReplayMessages replay => Own(replay.PersistenceId, replay.PersistentActor),
                DeleteMessagesTo delete => _owners.Find(delete.PersistentActor, delete.PersistenceId)?.Owner,
                _ => null,
            };
        }
        catch (ArgumentException invalid) when (message is ReplayMessages replay)
        {
            replay.PersistentActor.Tell(new ReplayMessagesFailure(invalid), Self);
            return true;
        }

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
    protected override Task<IImmutableList<Exception>?> StoreAsync(WriteMessages write) =>
        StoreAsync(write.PersistentActor, [.. PreparePersistentBatch(write.Messages).Zip(write.Messages.OfType<AtomicWrite>(), KeepTimestamps)]);

    /// <inheritdoc/>
    protected override Task<IImmutableList<Exception>> WriteMessagesAsync(IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken) =>
        throw new NotSupportedException("Writes are handled by StoreAsync and never reach this method.");

    /// <inheritdoc/>
    protected override Task DeleteMessagesToAsync(string persistenceId, long toSequenceNr, CancellationToken cancellationToken)
    {
        var owner = _asking.Value is { Known: not null } recovered ? recovered : null;
        return JournalTelemetry.MeasureAsync(
            "delete", persistenceId, _store.Clock, () => _writer.DeleteAsync(persistenceId, toSequenceNr, owner, cancellationToken));
    }

    /// <inheritdoc/>
    public override Task<long> ReadHighestSequenceNrAsync(string persistenceId, long fromSequenceNr, CancellationToken cancellationToken)
    {
        var owner = _asking.Value ?? new EventOwner(persistenceId, _keys, "");
        return JournalTelemetry.MeasureAsync("recover", persistenceId, _store.Clock, () => _writer.RecoverAsync(owner, cancellationToken));
    }

    /// <inheritdoc/>
    public override Task ReplayMessagesAsync(
        IActorContext context, string persistenceId, long fromSequenceNr, long toSequenceNr, long max, Action<IPersistentRepresentation> recoveryCallback) =>
        JournalTelemetry.MeasureAsync(
            "replay", persistenceId, _store.Clock, () => ReplayAsync(persistenceId, fromSequenceNr, toSequenceNr, max, recoveryCallback));

    private async Task ReplayAsync(string persistenceId, long fromSequenceNr, long toSequenceNr, long max, Action<IPersistentRepresentation> recoveryCallback)
    {
        if (max <= 0)
        {
            return;
        }

        var known = _asking.Value?.Known;
        var first = await _reader.SkipHeldAsync(persistenceId, fromSequenceNr, known?.Deleted ?? 0, CancellationToken.None).ConfigureAwait(false);
        await foreach (var (_, number, _, record) in _reader.ByIdAsync(
            persistenceId, first, toSequenceNr, isLive: false, known?.Revision ?? 0, CancellationToken.None).ConfigureAwait(false))
        {
            recoveryCallback(
                new Persistent(
                    _payloads.Read(record), number, persistenceId, record.Manifest, isDeleted: false, ActorRefs.NoSender, record.WriterGuid, record.Timestamp));
            if (--max == 0)
            {
                return;
            }
        }
    }

    /// <summary>Restores the timestamps that a tool has set, which Akka drops when it applies the event adapters. An actor's events have none.</summary>
    private static AtomicWrite KeepTimestamps(AtomicWrite adapted, AtomicWrite original) =>
        original.Payload is IImmutableList<IPersistentRepresentation> events && events.Any(static one => one.Timestamp != 0)
            ? new AtomicWrite(
                ((IImmutableList<IPersistentRepresentation>)adapted.Payload)
                    .Zip(events, static (one, given) => one.WithTimestamp(given.Timestamp)).ToImmutableList())
            : adapted;

    /// <summary>Begins an incarnation of an actor.</summary>
    private EventOwner Own(string id, IActorRef actor) =>
        _owners.Add(actor, new FencedActor(new EventOwner(id, _keys, actor.Path.ToSerializationFormatWithAddress(_address)), _writer.Fence)).Owner;

    /// <summary>Stores the writes of one actor, in as few transactions as possible. Each write is atomic.</summary>
    /// <returns>For each write, the reason for its rejection or null; null instead of a list if all were stored.</returns>
    private Task<IImmutableList<Exception>?> StoreAsync(IActorRef actor, List<AtomicWrite> writes)
    {
        if (writes.Count == 0)
        {
            return Task.FromResult<IImmutableList<Exception>?>(null);
        }

        var id = writes[0].PersistenceId;
        if (writes.Exists(write => write.PersistenceId != id))
        {
            return StoreMixedAsync(actor, writes);
        }

        var owner = _owners.Find(actor, id)?.Owner ?? Own(id, actor);
        var (timestamp, rejected, events) = (_store.Clock.GetUtcNow().Ticks, new Exception?[writes.Count], new List<NewEvent>[writes.Count]);
        for (var i = 0; i < writes.Count; i++)
        {
            try
            {
                events[i] = Serialize(writes[i], timestamp);
            }
#pragma warning disable CA1031 // whatever a serializer throws, this write is rejected and the others are stored
            catch (Exception e)
#pragma warning restore CA1031
            {
                rejected[i] = e;
                JournalTelemetry.Rejected(e);
            }
        }

        return StoreAsync(owner, events, rejected);
    }

    /// <summary>Stores the writes of a tool that sends the events of several persistence ids at once.</summary>
    private async Task<IImmutableList<Exception>?> StoreMixedAsync(IActorRef actor, List<AtomicWrite> writes)
    {
        var ids = Enumerable.Range(0, writes.Count).GroupBy(i => writes[i].PersistenceId, StringComparer.Ordinal).ToList();
        var results = await Task.WhenAll(ids.Select(id => StoreAsync(actor, [.. id.Select(i => writes[i])]))).ConfigureAwait(false);
        return [.. ids.SelectMany((id, k) => id.Select((at, i) => (At: at, Rejection: results[k]?[i]))).OrderBy(static one => one.At)
            .Select(static one => one.Rejection!)];
    }

    private List<NewEvent> Serialize(AtomicWrite write, long timestamp)
    {
        var payload = (IImmutableList<IPersistentRepresentation>)write.Payload;
        if (payload.Count > EventWriter.MaxAtomicEvents)
        {
            throw new ArgumentException(
                $"An atomic write of {write.PersistenceId} has {payload.Count} events, but the limit is {EventWriter.MaxAtomicEvents}: "
                    + "persist them with several calls.");
        }

        List<NewEvent> events = [.. payload.Select(one =>
            new NewEvent(
                one.SequenceNr, _payloads.Write(one.Payload, one.Manifest ?? "", one.WriterGuid ?? "", one.Timestamp != 0 ? one.Timestamp : timestamp)))];
        return events.Sum(static one => one.Keys) is var keys && keys <= EventWriter.MaxAtomicKeys ? events : throw new ArgumentException(
            $"An atomic write of {write.PersistenceId} has {payload.Count} events and {keys - payload.Count} tags, "
                + $"but the limit is {EventWriter.MaxAtomicKeys} for both together: persist them with several calls.");
    }

    private async Task<IImmutableList<Exception>?> StoreAsync(EventOwner owner, List<NewEvent>[] writes, Exception?[] rejected)
    {
        for (var first = 0; first < writes.Length;)
        {
            var (end, together, bytes, keys) = (first, new List<NewEvent>(), 0L, 0);
            for (; end < writes.Length; end++)
            {
                if (rejected[end] is not null)
                {
                    continue;
                }

                (bytes, keys) = (bytes + writes[end].Sum(static one => (long)one.Record.Bytes), keys + writes[end].Sum(static one => one.Keys));
                if (together.Count > 0 && (bytes > _store.Limits.Bytes || keys > EventWriter.MaxAtomicKeys))
                {
                    break;
                }

                together.AddRange(writes[end]);
            }

            if (together.Count > 0)
            {
                await StoreAsync(owner, writes, rejected, first, end, together).ConfigureAwait(false);
            }

            first = end;
        }

        return Array.Exists(rejected, static one => one is not null) ? rejected.ToImmutableArray()! : null;
    }

    /// <summary>
    /// Stores several writes together. A write that the store can never accept is rejected, and the actor continues. Any other error is a failure, which stops
    /// the actor.
    /// </summary>
    private async Task StoreAsync(EventOwner owner, List<NewEvent>[] writes, Exception?[] rejected, int first, int end, List<NewEvent> together)
    {
        try
        {
            var write = (Writer: _writer, Owner: owner, Events: together);
            await JournalTelemetry.MeasureAsync("write", owner.Id, _store.Clock, write, static write => write.Writer.WriteAsync(write.Owner, write.Events))
                .ConfigureAwait(false);
        }
        catch (EventStoreException refused) when (refused.Failure is EventStoreFailure.TooLarge or EventStoreFailure.Full)
        {
            var taken = Enumerable.Range(first, end - first).Where(i => rejected[i] is null).ToList();
            foreach (var i in taken)
            {
                if (taken.Count == 1 || refused.Failure == EventStoreFailure.Full)
                {
                    rejected[i] = refused;
                }
                else
                {
                    await StoreAsync(owner, writes, rejected, i, i + 1, writes[i]).ConfigureAwait(false);
                }
            }
        }
    }
}
