using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;

namespace Kv.Client.Akka;

/// <summary>Reads another journal and snapshot store with the messages of a recovery, and with its queries. Thread-safe.</summary>
/// <remarks>Both are needed: a replay has no tags, and a query has no manifests and no highest sequence number.</remarks>
internal sealed class ImportSource : IDisposable
{
    /// <summary>Number of events that are read at once.</summary>
    public const int PageEvents = 200;

    private static readonly TimeSpan _timeout = TimeSpan.FromMinutes(2);

    private readonly ExtendedActorSystem _system;
    private readonly KvImportOptions _options;
    private readonly IActorRef _journal;
    private readonly IActorRef? _snapshots;
    private readonly IReadJournal? _queries;
    private readonly ActorMaterializer _materializer;

    /// <summary>Starts the plug-ins.</summary>
    /// <exception cref="ArgumentException">A plug-in is not configured, or cannot be read completely.</exception>
    public ImportSource(ExtendedActorSystem system, KvImportOptions options)
    {
        (_system, _options) = (system, options);
        var plugins = global::Akka.Persistence.Persistence.Instance.Apply(system);
        if (options.SourceJournal == options.TargetJournal || options.SourceSnapshotStore == options.TargetSnapshotStore)
        {
            throw new ArgumentException("The source and the target are the same plug-in.");
        }

        _journal = plugins.JournalFor(Configured(options.SourceJournal, nameof(options.SourceJournal)));
        RefuseReadAdapters();
        _snapshots = options.SourceSnapshotStore is { } store ? plugins.SnapshotStoreFor(Configured(store, nameof(options.SourceSnapshotStore))) : null;
        _queries = options.SourceReadJournal is { } queries
            ? PersistenceQuery.Get(system).ReadJournalFor<IReadJournal>(Configured(queries, nameof(options.SourceReadJournal)))
            : null;
        if (_queries is not (null or (ICurrentPersistenceIdsQuery and ICurrentEventsByPersistenceIdQuery)))
        {
            throw new ArgumentException(
                $"{options.SourceReadJournal} lacks CurrentPersistenceIds or CurrentEventsByPersistenceId. Set {nameof(options.SourceReadJournal)} to null, "
                    + $"and use {nameof(options.AdditionalPersistenceIds)} and {nameof(options.AdditionalTags)}.");
        }

        if (options.KeepOrderAcrossEntities && _queries is not ICurrentAllEventsQuery)
        {
            throw new ArgumentException($"{nameof(options.KeepOrderAcrossEntities)} needs a {nameof(options.SourceReadJournal)} with CurrentAllEvents.");
        }

        _materializer = ActorMaterializer.Create(system);
    }

    /// <summary>Lists each persistence id once.</summary>
    public async IAsyncEnumerable<string> IdsAsync([EnumeratorCancellation] CancellationToken cancel)
    {
        var additional = _options.AdditionalPersistenceIds.ToHashSet(StringComparer.Ordinal);
        if (_queries is ICurrentPersistenceIdsQuery ids)
        {
            await foreach (var id in ids.CurrentPersistenceIds().RunAsAsyncEnumerable(_materializer).WithCancellation(cancel).ConfigureAwait(false))
            {
                additional.Remove(id);
                yield return id;
            }
        }

        foreach (var id in additional)
        {
            yield return id;
        }
    }

    /// <summary>Lists, in the journal's order, each run of consecutive events of one entity, with its last sequence number.</summary>
    public async IAsyncEnumerable<(string Id, long Last)> RunsAsync([EnumeratorCancellation] CancellationToken cancel)
    {
        EventEnvelope? before = null;
        await foreach (var one in ((ICurrentAllEventsQuery)_queries!).CurrentAllEvents(Offset.NoOffset()).RunAsAsyncEnumerable(_materializer)
            .WithCancellation(cancel).ConfigureAwait(false))
        {
            if (before is not null && before.PersistenceId != one.PersistenceId)
            {
                yield return (before.PersistenceId, before.SequenceNr);
            }

            before = one;
        }

        if (before is not null)
        {
            yield return (before.PersistenceId, before.SequenceNr);
        }
    }

    /// <summary>Replays the first events within bounds, without tags.</summary>
    /// <returns>The events, and the highest sequence number if <paramref name="from"/> is 1.</returns>
    /// <exception cref="InvalidDataException">The journal has failed.</exception>
    public async Task<(List<IPersistentRepresentation> Events, long Highest)> ReplayAsync(string id, long from, long to, int max, CancellationToken cancel)
    {
        var done = new TaskCompletionSource<(List<IPersistentRepresentation>, long)>(TaskCreationOptions.RunContinuationsAsynchronously);
        var receiver = _system.SystemActorOf(Props.Create(() => new ReplayActor(done)));
        try
        {
            _journal.Tell(new ReplayMessages(from, to, max, id, receiver), receiver);
            return await done.Task.WaitAsync(_timeout, cancel).ConfigureAwait(false);
        }
        finally
        {
            _system.Stop(receiver);
        }
    }

    /// <summary>Reads a page of events. The payload of each is <see cref="Tagged"/>, with all its tags.</summary>
    /// <exception cref="InvalidDataException">The journal has failed, or its replay lacks an event.</exception>
    public async Task<List<IPersistentRepresentation>> ReadAsync(string id, long from, long to, CancellationToken cancel)
    {
        var (events, _) = await ReplayAsync(id, from, to, PageEvents, cancel).ConfigureAwait(false);
        var tags = new Dictionary<long, string[]>();
        if (_queries is ICurrentEventsByPersistenceIdQuery byId)
        {
            var replayed = events.Select(static one => one.SequenceNr).ToHashSet();
            await foreach (var one in byId.CurrentEventsByPersistenceId(id, from, events.Count > 0 ? events[^1].SequenceNr : to)
                .RunAsAsyncEnumerable(_materializer).WithCancellation(cancel).ConfigureAwait(false))
            {
                tags[one.SequenceNr] = replayed.Contains(one.SequenceNr) ? one.Tags ?? [] : throw new InvalidDataException(
                    $"The source's query has event {one.SequenceNr}, but its replay does not. Set {_options.SourceJournal}.replay-filter.mode = off.");
            }
        }

        return events.ConvertAll(one =>
        {
            var (plain, own) = one.Payload is Tagged tagged ? (one.WithPayload(tagged.Payload), tagged.Tags.AsEnumerable()) : (one, []);
            IEnumerable<string> all = [.. own, .. tags.GetValueOrDefault(one.SequenceNr, []), .. _options.AdditionalTags?.Invoke(plain) ?? []];
            return (IPersistentRepresentation)new Persistent(
                new Tagged(plain.Payload, all), one.SequenceNr, id, one.Manifest, isDeleted: false, ActorRefs.NoSender, one.WriterGuid, one.Timestamp);
        });
    }

    /// <summary>Reads all snapshots of an entity, the newest first.</summary>
    /// <exception cref="InvalidDataException">The snapshot store has failed.</exception>
    public async IAsyncEnumerable<SelectedSnapshot> SnapshotsAsync(string id, [EnumeratorCancellation] CancellationToken cancel)
    {
        // Some stores treat a highest number of 0 as no bound, so the result is checked against it.
        for (var to = long.MaxValue; _snapshots is not null && to >= 0;)
        {
            var answer = await _snapshots.Ask(new LoadSnapshot(id, new SnapshotSelectionCriteria(to), to), _timeout, cancel).ConfigureAwait(false);
            if (answer is LoadSnapshotFailed failed)
            {
                throw new InvalidDataException($"A snapshot cannot be read from the source: {failed.Cause.Message}", failed.Cause);
            }

            if (answer is not LoadSnapshotResult { Snapshot: { } found } || found.Metadata.SequenceNr > to)
            {
                yield break;
            }

            yield return found;
            to = found.Metadata.SequenceNr - 1;
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _materializer.Dispose();

    private string Configured(string path, string option) => !string.IsNullOrEmpty(path) && _system.Settings.Config.HasPath($"{path}.class")
        ? path
        : throw new ArgumentException($"{option} is \"{path}\", but the actor system's configuration has no such plug-in.");

    /// <summary>A replay applies these adapters. The target would store their results, and the application would adapt them a second time.</summary>
    private void RefuseReadAdapters()
    {
        var path = $"{_options.SourceJournal}.event-adapters";
        foreach (var (name, value) in _system.Settings.Config.HasPath(path) ? _system.Settings.Config.GetConfig(path).AsEnumerable() : [])
        {
            if (typeof(IReadEventAdapter).IsAssignableFrom(Type.GetType(value.GetString())))
            {
                throw new ArgumentException(
                    $"The event adapter {path}.{name} changes events when they are read. Events are imported as they are stored: "
                        + "configure the source without its event adapters.");
            }
        }
    }

    /// <summary>Collects the answers to one replay.</summary>
    private sealed class ReplayActor : ReceiveActor
    {
        public ReplayActor(TaskCompletionSource<(List<IPersistentRepresentation>, long)> done)
        {
            var events = new List<IPersistentRepresentation>();
            Receive<ReplayedMessage>(replayed => events.Add(replayed.Persistent));
            Receive<RecoverySuccess>(success => { done.TrySetResult((events, success.HighestSequenceNr)); });
            Receive<ReplayMessagesFailure>(failure =>
            {
                done.TrySetException(new InvalidDataException($"The events cannot be read from the source: {failure.Cause.Message}", failure.Cause));
            });
        }
    }
}
