using System.Globalization;
using System.Text;

namespace Kv.Actors.Events;

/// <summary>
/// Stores snapshots of persistent actors. A snapshot that is too large for one request is split into parts, which are written before the key that refers to
/// them. Thread-safe.
/// </summary>
/// <remarks>The saves and deletions of one persistence id are applied in the order of the calls.</remarks>
internal sealed class SnapshotRecords(RetryingEventStore store, EventKeys keys)
{
    private const int PartBytes = 512 * 1024;
    private const int Page = 10;

    /// <summary>Separates the name of the parts in the manifest. The name is empty if the snapshot is not split.</summary>
    private const char PartsMark = ':';

    private readonly OrderedCalls _changes = new(store);

    /// <summary>Saves a snapshot, replacing any snapshot with the same sequence number.</summary>
    /// <param name="sequenceNr">The last event that the snapshot includes.</param>
    /// <param name="name">A name for the parts that is unique to this save.</param>
    /// <param name="actor">The actor that asks, which must know the last event; null if its journal is of another kind.</param>
    /// <exception cref="EventStoreException">The snapshot was not saved, or the outcome is unknown.</exception>
    public Task SaveAsync(string id, long sequenceNr, EventRecord snapshot, string name, FencedActor? actor = null) => _changes.RunAsync(
        id, () => WriteAsync(
            id, sequenceNr, snapshot, name, write => CommitAsync(write, actor, $"Snapshot {sequenceNr} of {id} was not saved", CancellationToken.None)));

    /// <summary>Loads the newest snapshot within bounds; null if there is none.</summary>
    /// <param name="from">The lowest sequence number.</param>
    /// <param name="to">The highest.</param>
    /// <param name="isWanted">Filters snapshots by their timestamp.</param>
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
    /// <exception cref="EventStoreException">The actor does not know the last event, or the store did not answer.</exception>
    public Task DeleteAsync(string id, long from, long to, Predicate<EventRecord> isWanted, FencedActor? actor, CancellationToken cancel) =>
        _changes.RunAsync(id, async () =>
        {
            await foreach (var (number, _) in FindAsync(id, from, to, cancel).Where(found => isWanted(found.Record)).ConfigureAwait(false))
            {
                var parts = keys.PartsOf(id, number);
                var delete = new EventStoreWrite { Deletes = { (EventKeys.Numbered(keys.SnapshotsOf(id), number), null), (parts, EventKeys.After(parts)) } };
                _ = await CommitAsync(delete, actor, $"The snapshots of {id} were not deleted", cancel).ConfigureAwait(false);
            }
        });

    private async Task WriteAsync(
        string id, long sequenceNr, EventRecord snapshot, string name, Func<EventStoreWrite, Task<(long Revision, bool IsApplied)>> put)
    {
        var (key, parts) = (EventKeys.Numbered(keys.SnapshotsOf(id), sequenceNr), keys.PartsOf(id, sequenceNr));
        if (snapshot.Payload.Length <= PartBytes)
        {
            await put(new EventStoreWrite { Puts = { (key, snapshot.Encode()) }, Deletes = { (parts, EventKeys.After(parts)) } }).ConfigureAwait(false);
            return;
        }

        var (count, begun) = (0, 0L);
        byte[] own = [.. parts, .. Encoding.UTF8.GetBytes(name), (byte)'/'];
        for (var at = 0; at < snapshot.Payload.Length; at += PartBytes)
        {
            var part = await put(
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
        if (!(await put(last).ConfigureAwait(false)).IsApplied)
        {
            throw new EventStoreException(
                EventStoreFailure.NotDone, $"snapshot {sequenceNr} of {id} was not saved: another process saved or deleted one with that number meanwhile");
        }
    }

    private Task<(long Revision, bool IsApplied)> CommitAsync(EventStoreWrite write, FencedActor? actor, string refusal, CancellationToken cancel) =>
        actor is null ? store.CommitPatientlyAsync(write, cancel) : actor.Fence.CommitAsync(actor.Owner, write, store, refusal, cancel);

    /// <summary>Reads the snapshots within bounds, the newest first, without their parts.</summary>
    public async IAsyncEnumerable<(long SequenceNr, EventRecord Record)> FindAsync(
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
                yield return (EventKeys.NumberOf(snapshots, entry.Key.Span), EventRecord.Decode(entry.Value, entry.Key.Span));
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
