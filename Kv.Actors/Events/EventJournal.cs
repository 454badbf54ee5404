using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Globalization;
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
    private readonly ConcurrentDictionary<string, (IActorRef Actor, EventOwner Owner, bool HasRecovered)> _writers = new(StringComparer.Ordinal);
    private readonly Dictionary<IActorRef, string> _watched = [];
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
            (store, new EventKeys(config.GetString("application", "")), new PayloadSerializer(system), system.Provider.DefaultAddress);
        _writer = new EventWriter(store, _keys, config.GetTimeSpan("patience", TimeSpan.FromSeconds(30)));
        _reader = new EventReader(store, _keys);
    }

    /// <inheritdoc/>
    protected override bool AroundReceive(Receive receive, object message)
    {
        switch (message)
        {
            case ReplayMessages replay:
                Own(replay.PersistenceId, replay.PersistentActor, hasRecovered: true);
                break;
            case Terminated ended when _watched.Remove(ended.ActorRef, out var id):
                if (_writers.TryGetValue(id, out var writer) && writer.Actor.Equals(ended.ActorRef))
                {
                    _writers.TryRemove(id, out _);
                }

                return true;
        }

        return base.AroundReceive(receive, message);
    }

    /// <inheritdoc/>
    protected override Task<IImmutableList<Exception>?> StoreAsync(WriteMessages write) =>
        StoreAsync(write.PersistentActor, [.. PreparePersistentBatch(write.Messages)]);

    /// <inheritdoc/>
    protected override Task<IImmutableList<Exception>> WriteMessagesAsync(IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken) =>
        throw new NotSupportedException("Writes are handled by StoreAsync and never reach this method.");

    /// <inheritdoc/>
    protected override Task DeleteMessagesToAsync(string persistenceId, long toSequenceNr, CancellationToken cancellationToken) =>
        _writer.DeleteAsync(persistenceId, toSequenceNr, cancellationToken);

    /// <inheritdoc/>
    public override async Task<long> ReadHighestSequenceNrAsync(string persistenceId, long fromSequenceNr, CancellationToken cancellationToken)
    {
        var (actor, owner, _) = _writers.TryGetValue(persistenceId, out var writer) ? writer : (ActorRefs.Nobody, new EventOwner(persistenceId, _keys), true);
        return await _writer.RecoverAsync(
            owner, $"{actor.Path.ToSerializationFormatWithAddress(_address)} {Guid.NewGuid():N}", cancellationToken).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public override async Task ReplayMessagesAsync(
        IActorContext context, string persistenceId, long fromSequenceNr, long toSequenceNr, long max, Action<IPersistentRepresentation> recoveryCallback)
    {
        if (max <= 0)
        {
            return;
        }

        var atLeast = _writers.TryGetValue(persistenceId, out var writer) ? writer.Owner.Revision : 0;
        await foreach (var (_, number, _, record) in _reader.ByIdAsync(
            persistenceId, fromSequenceNr, toSequenceNr, isLive: false, atLeast, CancellationToken.None).ConfigureAwait(false))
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

    /// <summary>Makes an actor the only one of this system that may write a persistence id.</summary>
    private EventOwner Own(string id, IActorRef actor, bool hasRecovered)
    {
        var owner = new EventOwner(id, _keys);
        _writers[id] = (actor, owner, hasRecovered);
        if (_watched.TryAdd(actor, id))
        {
            Context.Watch(actor);
        }

        return owner;
    }

    /// <summary>Stores the writes of one actor, in as few transactions as possible. Each write is atomic.</summary>
    /// <returns>For each write, the reason for its rejection or null; null instead of a list if all were stored.</returns>
    private Task<IImmutableList<Exception>?> StoreAsync(IActorRef actor, List<AtomicWrite> writes)
    {
        if (writes.Count == 0)
        {
            return Task.FromResult<IImmutableList<Exception>?>(null);
        }

        var id = writes[0].PersistenceId;
        if (!_writers.TryGetValue(id, out var writer) || (!writer.HasRecovered && !writer.Actor.Equals(actor)))
        {
            writer = (actor, Own(id, actor, hasRecovered: false), false);      // the store decides whether an actor that has not recovered may write
        }

        if (!writer.Actor.Equals(actor))
        {
            return Task.FromException<IImmutableList<Exception>?>(new EventStoreException(EventStoreFailure.Refused, string.Create(
                CultureInfo.InvariantCulture,
                $"Event {writes[0].LowestSequenceNr} of {id} was not stored: another actor with the same persistence id has recovered in the meantime. "
                    + $"The current writer is {writer.Actor}.")));
        }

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
            }
        }

        return StoreAsync(writer.Owner, events, rejected);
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
            new NewEvent(one.SequenceNr, _payloads.Write(one.Payload, one.Manifest ?? "", one.WriterGuid ?? "", timestamp)))];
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
            await _writer.WriteAsync(owner, together).ConfigureAwait(false);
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
