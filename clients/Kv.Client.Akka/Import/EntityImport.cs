using System.Globalization;
using System.Text;
using Akka.Persistence;
using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>Imports one entity, or continues its import.</summary>
/// <remarks>
/// Each transaction with events also records the last of them in the key <c>akka/imports/ID</c>. The entity has not diverged as long as the target's history
/// ends at that event, and the source has the same event. Every change is fenced like an actor's, so an actor that writes at the same time ends the import.
/// </remarks>
internal sealed class EntityImport(ImportSource source, ImportTarget target, string id)
{
    private const string Importer = "the importer";

    /// <summary>Number of events copied so far.</summary>
    public long Events { get; private set; }

    /// <summary>Number of snapshots copied so far.</summary>
    public long Snapshots { get; private set; }

    /// <summary>Copies the data that the target lacks.</summary>
    /// <param name="last">The last event to copy; null for all events, and the snapshots.</param>
    /// <returns>Whether the entity exists and is now completely imported.</returns>
    /// <exception cref="InvalidDataException">The entity has diverged, or cannot be read.</exception>
    public async Task<bool> RunAsync(long? last, CancellationToken cancel)
    {
        var owner = new EventOwner(id, target.Keys, Importer);
        var stored = await target.Writer.RecoverAsync(owner, cancel).ConfigureAwait(false);
        var (found, _) = await target.Store.GetAsync([target.Keys.Import(id)], cancel).ConfigureAwait(false);
        var (_, highest) = await source.ReplayAsync(id, 1, long.MaxValue, 1, cancel).ConfigureAwait(false);
        var progress = found[0] is { } key ? ImportProgress.Of(key) : null;
        if (progress is null && highest == 0)
        {
            var hasSnapshots = await source.SnapshotsAsync(id, cancel).AnyAsync(cancel).ConfigureAwait(false);
            if (!hasSnapshots)
            {
                return false;
            }
        }

        await CheckAsync(progress, stored, highest, cancel).ConfigureAwait(false);
        if (stored > progress?.SequenceNr)
        {
            return last is null;                               // imported, and in use since
        }

        progress = await CopyEventsAsync(owner, progress, Math.Min(highest, last ?? highest), cancel).ConfigureAwait(false);
        if (last is not null)
        {
            return false;
        }

        progress ??= await RecordAsync(owner, new ImportProgress(0, IsComplete: false, ""), cancel).ConfigureAwait(false);
        await CopySnapshotsAsync(owner, cancel).ConfigureAwait(false);
        if (progress.SequenceNr < highest)
        {
            progress = await RecordAsync(owner, new ImportProgress(highest, IsComplete: false, ""), cancel).ConfigureAwait(false);
        }

        // The source may have deleted events that an earlier run has copied.
        var (first, _) = await source.ReplayAsync(id, 1, highest, 1, cancel).ConfigureAwait(false);
        var deletedTo = first is [var oldest, ..] ? oldest.SequenceNr - 1 : highest;
        await target.Writer.DeleteAsync(id, deletedTo, owner, cancel).ConfigureAwait(false);
        if (!progress.IsComplete)
        {
            _ = await RecordAsync(owner, progress with { IsComplete = true }, cancel).ConfigureAwait(false);
        }

        return true;
    }

    private static InvalidDataException Diverged(FormattableString reason) =>
        new($"It has diverged, and was left unchanged: {FormattableString.Invariant(reason)}.");

    /// <summary>Payloads are not compared: serializers need not give the same bytes twice.</summary>
    private static string IdentityOf(IPersistentRepresentation one) => FormattableString.Invariant($"{one.Timestamp}/{one.WriterGuid}");

    private async Task CheckAsync(ImportProgress? progress, long stored, long highest, CancellationToken cancel)
    {
        if (progress is null)
        {
            await RequireEmptyTargetAsync(stored, cancel).ConfigureAwait(false);
            return;
        }

        var isTargetUnchanged = stored == progress.SequenceNr;
        var hasOnlyTargetContinued = progress.IsComplete && stored > progress.SequenceNr && highest == progress.SequenceNr;
        if (!isTargetUnchanged && !hasOnlyTargetContinued)
        {
            var which = progress.IsComplete ? "the" : "an interrupted";
            throw Diverged($"{which} import ended at event {progress.SequenceNr}, the target is now at {stored} and the source at {highest}");
        }

        if (highest < progress.SequenceNr)
        {
            throw Diverged($"events up to {progress.SequenceNr} were imported, but this source ends at {highest}");
        }

        if (progress.SequenceNr > 0)
        {
            var (events, _) = await source.ReplayAsync(id, progress.SequenceNr, progress.SequenceNr, 1, cancel).ConfigureAwait(false);
            if (events is [var lastImported, ..] && IdentityOf(lastImported) != progress.Identity)
            {
                throw Diverged($"event {progress.SequenceNr} was imported from another source");
            }
        }
    }

    private async Task RequireEmptyTargetAsync(long stored, CancellationToken cancel)
    {
        if (stored > 0)
        {
            throw Diverged($"the target has events up to {stored} that were not imported");
        }

        if (target.Snapshots is { } snapshots)
        {
            var hasSnapshots = await snapshots.FindAsync(id, 0, long.MaxValue, cancel).AnyAsync(cancel).ConfigureAwait(false);
            if (hasSnapshots)
            {
                throw Diverged($"the target has snapshots that were not imported");
            }
        }
    }

    private async Task<ImportProgress?> CopyEventsAsync(EventOwner owner, ImportProgress? progress, long to, CancellationToken cancel)
    {
        var copied = progress?.SequenceNr ?? 0;
        while (copied < to)
        {
            var page = await source.ReadAsync(id, copied + 1, to, cancel).ConfigureAwait(false);
            if (page.Count == 0)
            {
                break;
            }

            var events = page.ConvertAll(Serialize);
            var start = 0;
            while (start < events.Count)
            {
                var batch = TakeBatch(owner, events, start);
                start += batch.Count;
                cancel.ThrowIfCancellationRequested();
                var last = page[start - 1];
                progress = new ImportProgress(last.SequenceNr, IsComplete: false, IdentityOf(last));
                await target.Writer.WriteAsync(owner, batch, (target.Keys.Import(id), progress.Encode())).ConfigureAwait(false);
                Events += batch.Count;
                copied = progress.SequenceNr;
            }
        }

        return progress;
    }

    private NewEvent Serialize(IPersistentRepresentation original)
    {
        var record = target.Events.Write(original.Payload, original.Manifest ?? "", original.WriterGuid ?? "", original.Timestamp);
        return new NewEvent(original.SequenceNr, record);
    }

    /// <summary>Returns the events from <paramref name="start"/> on that fit into a transaction. The first is included even if it is too large.</summary>
    private List<NewEvent> TakeBatch(EventOwner owner, List<NewEvent> events, int start)
    {
        var batch = new List<NewEvent>();
        var bytes = 0L;
        var keys = 0;
        for (var i = start; i < events.Count; i++)
        {
            bytes += SizeOf(owner, events[i]);
            keys += events[i].Keys;
            var isFull = batch.Count > 0 && (bytes > target.Store.Limits.Bytes || keys > EventWriter.MaxAtomicKeys);
            if (isFull)
            {
                break;
            }

            batch.Add(events[i]);
        }

        return batch;
    }

    private static long SizeOf(EventOwner owner, NewEvent one) =>
        one.Record.Bytes + (one.Keys * (owner.Events.Length + 64L)) + one.Record.Tags.Sum(static tag => 2L * tag.Length);

    private async Task CopySnapshotsAsync(EventOwner owner, CancellationToken cancel)
    {
        await foreach (var snapshot in source.SnapshotsAsync(id, cancel).ConfigureAwait(false))
        {
            var number = snapshot.Metadata.SequenceNr;
            var time = snapshot.Metadata.Timestamp;
            var ticks = (time.Kind == DateTimeKind.Local ? time.ToUniversalTime() : time).Ticks;
            var (_, there) = await target.Snapshots!.FindAsync(id, number, number, cancel).FirstOrDefaultAsync(cancel).ConfigureAwait(false);
            if (there is null)
            {
                var record = target.SnapshotPayloads.Write(snapshot.Snapshot, "", "", ticks);
                var actor = new FencedActor(owner, target.Writer.Fence);
                await target.Snapshots.SaveAsync(id, number, record, Guid.NewGuid().ToString("N"), actor).ConfigureAwait(false);
                Snapshots++;
            }
            else if (number == 0 && there.Timestamp != ticks)
            {
                // Snapshots of the same events have the same state. Without events, nothing shows which of two snapshots is right.
                throw Diverged($"it has a snapshot without events, which was replaced in the source or the target after the last import");
            }
        }
    }

    /// <summary>Stores the progress. If it is above the target's history, the events in between count as deleted.</summary>
    private async Task<ImportProgress> RecordAsync(EventOwner owner, ImportProgress progress, CancellationToken cancel)
    {
        var write = new EventStoreWrite { Puts = { (target.Keys.Import(id), progress.Encode()) } };
        var isAbove = progress.SequenceNr > owner.Known!.Highest;
        if (isAbove)
        {
            write.Puts.Add((target.Keys.Id(id), EventFence.DeletedValue(progress.SequenceNr)));
            write.Puts.Add((owner.Writer, owner.Claim));
        }

        var (revision, _) = await target.Writer.Fence.CommitAsync(owner, write, target.Store, "The import was not completed", cancel).ConfigureAwait(false);
        if (isAbove)
        {
            owner.Known = new KnownHistory(progress.SequenceNr, revision, owner.Claim, Last: null);
        }

        return progress;
    }

    /// <summary>The progress of an import, stored as text: <c>17 complete 638712864000000000/WRITER</c>.</summary>
    /// <param name="SequenceNr">The last imported sequence number.</param>
    /// <param name="IsComplete">Whether the snapshots and deletions were imported too.</param>
    /// <param name="Identity">The timestamp and writer of that event; empty if it was deleted in the source.</param>
    private sealed record ImportProgress(long SequenceNr, bool IsComplete, string Identity)
    {
        public static ImportProgress Of(EventStoreEntry key)
        {
            var words = Encoding.UTF8.GetString(key.Value.Span).Split(' ', 3);
            if (words is [var text, ("complete" or "partial") and var state, var identity]
                && long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
            {
                return new ImportProgress(number, state == "complete", identity);
            }

            throw new InvalidDataException($"The key {Encoding.UTF8.GetString(key.Key.Span)} is not a record of an import: another client has written it.");
        }

        public byte[] Encode() => Encoding.UTF8.GetBytes(FormattableString.Invariant($"{SequenceNr} {(IsComplete ? "complete" : "partial")} {Identity}"));
    }
}
