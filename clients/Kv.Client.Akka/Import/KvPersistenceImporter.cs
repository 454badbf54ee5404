using System.Collections.Concurrent;
using System.Runtime.Serialization;
using Akka.Actor;
using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>Copies the events and snapshots of any Akka.Persistence journal and snapshot store into the cluster.</summary>
/// <remarks>
/// Sequence numbers, timestamps, tags and manifests are kept. A repeated import continues where the last one ended. An entity that has other events in the
/// target is left unchanged and reported. docs/guides/persistence.md has the steps of a migration.
/// </remarks>
/// <example><code>
/// builder.Services.AddAkka("import", akka => akka.WithKvPersistence("http://localhost:2379"));     // and the plug-ins of the source
///
/// try
/// {
///     var result = await KvPersistenceImporter.RunAsync(system, new KvImportOptions
///     {
///         SourceJournal = "akka.persistence.journal.sql",
///         SourceReadJournal = "akka.persistence.query.journal.sql",
///         SourceSnapshotStore = "akka.persistence.snapshot-store.sql",
///         AdditionalPersistenceIds = File.ReadLines("ids.txt"),
///     });
///     Console.WriteLine($"{result.Events} events and {result.Snapshots} snapshots of {result.Entities} entities");
/// }
/// catch (KvImportException incomplete)
/// {
///     Console.WriteLine($"{incomplete.Result.Entities} entities are imported, but not {string.Join(", ", incomplete.Failures.Keys)}");
/// }
/// </code></example>
public static class KvPersistenceImporter
{
    /// <summary>Imports all entities.</summary>
    /// <param name="system">An actor system with the plug-ins of the source and the target, and with the serializers of the events.</param>
    /// <param name="options">The source and the target.</param>
    /// <param name="cancellationToken">Interrupts the import, which can be repeated later.</param>
    /// <exception cref="ArgumentException">An option is invalid; the message names it. Nothing was imported.</exception>
    /// <exception cref="KvImportException">Some entities have diverged in the target, or cannot be read or stored.</exception>
    /// <exception cref="IOException">The cluster does not answer, refuses the user, or has no space for more events.</exception>
    public static async Task<KvImportResult> RunAsync(ActorSystem system, KvImportOptions options, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(system);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentNullException.ThrowIfNull(options.AdditionalPersistenceIds);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Parallelism, 1);
        var target = new ImportTarget((ExtendedActorSystem)system, options);
        using var source = new ImportSource((ExtendedActorSystem)system, options);
        var run = new Run(source, target, options);
        try
        {
            await run.RunAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (EventStoreException failure)
        {
            throw new IOException($"The import was interrupted, and can be repeated: {failure.Message}", failure);
        }

        return run.Finish();
    }

    private sealed class Run(ImportSource source, ImportTarget target, KvImportOptions options)
    {
        /// <summary>Bounds the memory for failures, and ends a run whose source is down.</summary>
        private const int MaxFailures = 1000;

        private readonly ConcurrentDictionary<string, string> _failures = new(StringComparer.Ordinal);
        private readonly Lock _gate = new();
        private KvImportResult _totals = new(0, 0, 0);

        private bool HasStopped => _failures.Count >= MaxFailures;

        public async Task RunAsync(CancellationToken cancel)
        {
            if (options.KeepOrderAcrossEntities)
            {
                await foreach (var (id, last) in source.RunsAsync(cancel).TakeWhile(_ => !HasStopped).ConfigureAwait(false))
                {
                    await ImportAsync(id, last, cancel).ConfigureAwait(false);
                }
            }

            await Parallel.ForEachAsync(
                source.IdsAsync(cancel).TakeWhile(_ => !HasStopped),
                new ParallelOptions { MaxDegreeOfParallelism = options.Parallelism, CancellationToken = cancel },
                (id, token) => ImportAsync(id, last: null, token)).ConfigureAwait(false);
        }

        public KvImportResult Finish() => _failures.IsEmpty
            ? _totals
            : throw new KvImportException(_totals, new SortedDictionary<string, string>(_failures, StringComparer.Ordinal), HasStopped);

        private async ValueTask ImportAsync(string id, long? last, CancellationToken cancel)
        {
            if (_failures.ContainsKey(id))
            {
                return;
            }

            var import = new EntityImport(source, target, id);
            var isComplete = false;
            try
            {
                isComplete = await import.RunAsync(last, cancel).ConfigureAwait(false);
            }
            catch (Exception failure) when (failure is InvalidDataException or SerializationException or ArgumentException
                or EventStoreException { Failure: EventStoreFailure.Displaced or EventStoreFailure.TooLarge })
            {
                _failures[id] = failure.Message;
            }

            lock (_gate)
            {
                _totals = new(_totals.Entities + (isComplete ? 1 : 0), _totals.Events + import.Events, _totals.Snapshots + import.Snapshots);
                options.Progress?.Report(_totals);
            }
        }
    }
}
