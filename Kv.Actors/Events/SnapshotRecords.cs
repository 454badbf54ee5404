using System.Globalization;
using System.Text;

namespace Kv.Actors.Events;

/// <summary>
/// Stores snapshots of persistent actors. A snapshot that is too large for one request is split into parts, which are written before the key that refers to
/// them. Thread-safe.
/// </summary>
/// <remarks>The saves and deletions of one persistence id are applied in the order of the calls.</remarks>
internal sealed class SnapshotRecords(IEventStore store, EventKeys keys)
{
    private const int PartBytes = 512 * 1024;
    private const int Page = 10;

    /// <summary>Separates the name of the parts in the manifest. The name is empty if the snapshot is not split.</summary>
    private const char PartsMark = ':';

    private readonly Dictionary<string, Task> _lastChanges = new(StringComparer.Ordinal);       // by persistence id, while one is in flight

    /// <summary>Saves a snapshot, replacing any snapshot with the same sequence number.</summary>
    /// <param name="id">The persistence id.</param>
    /// <param name="sequenceNr">The last event that the snapshot includes.</param>
    /// <param name="name">A name for the parts that is unique to this save.</param>
    /// <exception cref="EventStoreException">The snapshot was not saved, or the outcome is unknown.</exception>
    public Task SaveAsync(string id, long sequenceNr, EventRecord snapshot, string name) => InOrderAsync(id, () => WriteAsync(id, sequenceNr, snapshot, name));

    /// <summary>Loads the newest snapshot within bounds; null if there is none.</summary>
    /// <param name="id">The persistence id.</param>
    /// <param name="from">The lowest sequence number.</param>
    /// <param name="to">The highest.</param>
    /// <param name="isWanted">Filters snapshots by their timestamp.</param>
    /// <param name="cancel">Cancels the read.</param>
    /// <exception cref="InvalidDataException">Parts of the snapshot are missing.</exception>
    public async Task<(long SequenceNr, EventRecord Record)?> LoadAsync(
        string id, long from, long to, Predicate<EventRecord> isWanted, CancellationToken cancel)
    {
        string? incomplete = null;
        while (await FindAsync(id, from, to, cancel)
            .FirstOrDefaultAsync(found => isWanted(found.Record), cancel).ConfigureAwait(false) is (var number, { } record))
        {
            if (await ReadPartsAsync(id, number, record, cancel).ConfigureAwait(false) is { } whole)
            {
                return (number, whole);
            }

            // Another snapshot may have replaced it in the meantime, with differently named parts.
            incomplete = record.Manifest != incomplete
                ? record.Manifest
                : throw new InvalidDataException($"parts of snapshot {number} of {id} are missing in the store: delete that snapshot");
        }

        return null;
    }

    /// <summary>Deletes the snapshots within bounds.</summary>
    /// <inheritdoc cref="LoadAsync" path="/param"/>
    public Task DeleteAsync(string id, long from, long to, Predicate<EventRecord> isWanted, CancellationToken cancel) => InOrderAsync(id, async () =>
    {
        await foreach (var (number, record) in FindAsync(id, from, to, cancel).ConfigureAwait(false))
        {
            if (isWanted(record))
            {
                var parts = keys.PartsOf(id, number);
                await PutAsync(
                    new EventStoreWrite
                    {
                        Deletes = { (EventKeys.Numbered(keys.SnapshotsOf(id), number), null), (parts, EventKeys.After(parts)) },
                    }).ConfigureAwait(false);
            }
        }
    });

    private async Task InOrderAsync(string id, Func<Task> change)
    {
        var done = store.Promise<bool>();
        Task? before;
        lock (_lastChanges)
        {
            before = _lastChanges.GetValueOrDefault(id);
            _lastChanges[id] = done.Task;
        }

        try
        {
            await (before ?? Task.CompletedTask).ConfigureAwait(false);
            await change().ConfigureAwait(false);
        }
        finally
        {
            lock (_lastChanges)
            {
                if (_lastChanges[id] == done.Task)
                {
                    _lastChanges.Remove(id);
                }
            }

            done.SetResult(true);
        }
    }

    private async Task WriteAsync(string id, long sequenceNr, EventRecord snapshot, string name)
    {
        var (key, parts) = (EventKeys.Numbered(keys.SnapshotsOf(id), sequenceNr), keys.PartsOf(id, sequenceNr));
        if (snapshot.Payload.Length <= PartBytes)
        {
            await PutAsync(new EventStoreWrite { Puts = { (key, snapshot.Encode()) }, Deletes = { (parts, EventKeys.After(parts)) } }).ConfigureAwait(false);
            return;
        }

        var (count, begun) = (0, 0L);
        byte[] own = [.. parts, .. Encoding.UTF8.GetBytes(name), (byte)'/'];
        for (var at = 0; at < snapshot.Payload.Length; at += PartBytes)
        {
            var part = await PutAsync(
                new EventStoreWrite
                {
                    Puts = { (EventKeys.Numbered(own, count++), snapshot.Payload.Slice(at, Math.Min(PartBytes, snapshot.Payload.Length - at))) },
                }).ConfigureAwait(false);
            begun = at == 0 ? part.Revision : begun;
        }

        var head = snapshot with { Payload = default, Manifest = string.Create(CultureInfo.InvariantCulture, $"{count}{PartsMark}{name}") };
        var last = new EventStoreWrite
        {
            Conditions = { (EventKeys.Numbered(own, 0), begun) },      // a deletion of the parts also deletes this key
            Puts = { (key, head.Encode()) },
            Deletes = { (parts, own), (EventKeys.After(own), EventKeys.After(parts)) },
        };
        if (!(await PutAsync(last).ConfigureAwait(false)).Made[0])
        {
            throw new EventStoreException(
                EventStoreFailure.NotDone, $"snapshot {sequenceNr} of {id} was not saved: another process saved or deleted one with that number meanwhile");
        }
    }

    private Task<EventStoreCommit> PutAsync(EventStoreWrite write) => store.CommitAsync([write]);

    /// <summary>Reads the snapshots within bounds, the newest first, without their parts.</summary>
    private async IAsyncEnumerable<(long SequenceNr, EventRecord Record)> FindAsync(
        string id, long from, long to, [System.Runtime.CompilerServices.EnumeratorCancellation] CancellationToken cancel)
    {
        var snapshots = keys.SnapshotsOf(id);
        var (first, end) = (
            EventKeys.Numbered(snapshots, Math.Clamp(from, 0, EventKeys.MaxNumber)),
            EventKeys.Next(EventKeys.Numbered(snapshots, Math.Clamp(to, 0, EventKeys.MaxNumber))));
        for (var limit = 1; ; limit = Page)                    // the newest one nearly always matches
        {
            var page = await store.ReadAsync(new EventStoreQuery(first, end) { Limit = limit, Descending = true }, cancel).ConfigureAwait(false);
            foreach (var entry in page.Entries)
            {
                yield return (EventKeys.NumberOf(entry.Key.Span), EventRecord.Decode(entry.Value, entry.Key.Span));
                end = entry.Key.ToArray();
            }

            if (!page.HasMore)
            {
                yield break;
            }
        }
    }

    private async Task<EventRecord?> ReadPartsAsync(string id, long number, EventRecord head, CancellationToken cancel)
    {
        if (head.Manifest.Split(PartsMark, 2) is not [var count, var name])
        {
            return head;
        }

        var payload = new MemoryStream();
        byte[] own = [.. keys.PartsOf(id, number), .. Encoding.UTF8.GetBytes(name), (byte)'/'];
        for (var i = 0; i < int.Parse(count, CultureInfo.InvariantCulture); i++)
        {
            var (found, _) = await store.GetAsync([EventKeys.Numbered(own, i)], cancel).ConfigureAwait(false);
            if (found[0] is not { } part)
            {
                return null;
            }

            payload.Write(part.Value.Span);
        }

        return head with { Manifest = "", Payload = payload.GetBuffer().AsMemory(0, (int)payload.Length) };
    }
}
