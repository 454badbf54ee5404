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
    /// <param name="cancel">Interrupts the import.</param>
    /// <returns>Whether the entity exists and is now completely imported.</returns>
    /// <exception cref="InvalidDataException">The entity has diverged, or cannot be read.</exception>
    public async Task<bool> RunAsync(long? last, CancellationToken cancel)
    {
        var owner = new EventOwner(id, target.Keys, Importer);
        var stored = await target.Writer.RecoverAsync(owner, cancel).ConfigureAwait(false);
        var (found, _) = await target.Store.GetAsync([target.Keys.Import(id)], cancel).ConfigureAwait(false);
        var (_, highest) = await source.ReplayAsync(id, 1, long.MaxValue, 1, cancel).ConfigureAwait(false);
        var mark = found[0] is { } key ? Mark.Of(key) : null;
        if (mark is null && highest == 0 && !await source.SnapshotsAsync(id, cancel).AnyAsync(cancel).ConfigureAwait(false))
        {
            return false;
        }

        await CheckAsync(mark, stored, highest, cancel).ConfigureAwait(false);
        if (stored > mark?.SequenceNr)
        {
            return last is null;                               // imported, and in use since
        }

        mark = await CopyEventsAsync(owner, mark, Math.Min(highest, last ?? highest), cancel).ConfigureAwait(false);
        if (last is not null)
        {
            return false;
        }

        mark ??= await RecordAsync(owner, new Mark(0, IsComplete: false, ""), cancel).ConfigureAwait(false);
        await CopySnapshotsAsync(owner, cancel).ConfigureAwait(false);
        if (mark.SequenceNr < highest)
        {
            mark = await RecordAsync(owner, new Mark(highest, IsComplete: false, ""), cancel).ConfigureAwait(false);
        }

        // The source may have deleted events that an earlier run has copied.
        var (first, _) = await source.ReplayAsync(id, 1, highest, 1, cancel).ConfigureAwait(false);
        await target.Writer.DeleteAsync(id, first is [var oldest, ..] ? oldest.SequenceNr - 1 : highest, owner, cancel).ConfigureAwait(false);
        if (!mark.IsComplete)
        {
            _ = await RecordAsync(owner, mark with { IsComplete = true }, cancel).ConfigureAwait(false);
        }

        return true;
    }

    private static InvalidDataException Diverged(FormattableString reason) =>
        new($"It has diverged, and was left unchanged: {FormattableString.Invariant(reason)}.");

    /// <summary>Payloads are not compared: serializers need not give the same bytes twice.</summary>
    private static string IdentityOf(IPersistentRepresentation one) => FormattableString.Invariant($"{one.Timestamp}/{one.WriterGuid}");

    private async Task CheckAsync(Mark? mark, long stored, long highest, CancellationToken cancel)
    {
        if (mark is null)
        {
            if (stored > 0)
            {
                throw Diverged($"the target has events up to {stored} that were not imported");
            }

            if (target.Snapshots is { } snapshots && await snapshots.FindAsync(id, 0, long.MaxValue, cancel).AnyAsync(cancel).ConfigureAwait(false))
            {
                throw Diverged($"the target has snapshots that were not imported");
            }

            return;
        }

        if (stored != mark.SequenceNr && !(stored > mark.SequenceNr && mark.IsComplete && highest == mark.SequenceNr))
        {
            var which = mark.IsComplete ? "the" : "an interrupted";
            throw Diverged($"{which} import ended at event {mark.SequenceNr}, the target is now at {stored} and the source at {highest}");
        }

        if (highest < mark.SequenceNr)
        {
            throw Diverged($"events up to {mark.SequenceNr} were imported, but this source ends at {highest}");
        }

        if (mark.SequenceNr > 0 && await source.ReplayAsync(id, mark.SequenceNr, mark.SequenceNr, 1, cancel).ConfigureAwait(false) is ([var same, ..], _)
            && IdentityOf(same) != mark.Identity)
        {
            throw Diverged($"event {mark.SequenceNr} was imported from another source");
        }
    }

    private async Task<Mark?> CopyEventsAsync(EventOwner owner, Mark? mark, long to, CancellationToken cancel)
    {
        while ((mark?.SequenceNr ?? 0) is var copied && copied < to && await source.ReadAsync(id, copied + 1, to, cancel).ConfigureAwait(false) is [_, ..] page)
        {
            var (batch, bytes, keys) = (new List<NewEvent>(), 0L, 0);
            var events = page.ConvertAll(one =>
                new NewEvent(one.SequenceNr, target.Events.Write(one.Payload, one.Manifest ?? "", one.WriterGuid ?? "", one.Timestamp)));
            for (var i = 0; i < events.Count; i++)
            {
                batch.Add(events[i]);
                (bytes, keys) = (bytes + SizeOf(owner, events[i]), keys + events[i].Keys);
                if (i + 1 == events.Count
                    || bytes + SizeOf(owner, events[i + 1]) > target.Store.Limits.Bytes || keys + events[i + 1].Keys > EventWriter.MaxAtomicKeys)
                {
                    cancel.ThrowIfCancellationRequested();
                    mark = new Mark(page[i].SequenceNr, IsComplete: false, IdentityOf(page[i]));
                    await target.Writer.WriteAsync(owner, batch, (target.Keys.Import(id), mark.Encode())).ConfigureAwait(false);
                    Events += batch.Count;
                    (batch, bytes, keys) = ([], 0, 0);
                }
            }
        }

        return mark;
    }

    private static long SizeOf(EventOwner owner, NewEvent one) =>
        one.Record.Bytes + (one.Keys * (owner.Events.Length + 64L)) + one.Record.Tags.Sum(static tag => 2L * tag.Length);

    private async Task CopySnapshotsAsync(EventOwner owner, CancellationToken cancel)
    {
        await foreach (var snapshot in source.SnapshotsAsync(id, cancel).ConfigureAwait(false))
        {
            var (number, time) = (snapshot.Metadata.SequenceNr, snapshot.Metadata.Timestamp);
            var ticks = (time.Kind == DateTimeKind.Local ? time.ToUniversalTime() : time).Ticks;
            var (_, there) = await target.Snapshots!.FindAsync(id, number, number, cancel).FirstOrDefaultAsync(cancel).ConfigureAwait(false);
            if (there is null)
            {
                await target.Snapshots.SaveAsync(
                    id, number, target.SnapshotPayloads.Write(snapshot.Snapshot, "", "", ticks), Guid.NewGuid().ToString("N"),
                    new FencedActor(owner, target.Writer.Fence)).ConfigureAwait(false);
                Snapshots++;
            }
            else if (number == 0 && there.Timestamp != ticks)
            {
                // Snapshots of the same events have the same state. Without events, nothing shows which of two snapshots is right.
                throw Diverged($"it has a snapshot without events, which was replaced in the source or the target after the last import");
            }
        }
    }

    /// <summary>Stores a mark. If it is above the target's history, the events in between count as deleted.</summary>
    private async Task<Mark> RecordAsync(EventOwner owner, Mark mark, CancellationToken cancel)
    {
        var write = new EventStoreWrite { Puts = { (target.Keys.Import(id), mark.Encode()) } };
        var isAbove = mark.SequenceNr > owner.Known!.Highest;
        if (isAbove)
        {
            write.Puts.Add((target.Keys.Id(id), EventFence.DeletedValue(mark.SequenceNr)));
            write.Puts.Add((owner.Writer, owner.Claim));
        }

        var (revision, _) = await target.Writer.Fence.CommitAsync(owner, write, target.Store, "The import was not completed", cancel).ConfigureAwait(false);
        owner.Known = isAbove ? new KnownHistory(mark.SequenceNr, revision, owner.Claim, Last: null) : owner.Known;
        return mark;
    }

    /// <summary>The progress of an import, stored as text: <c>17 complete 638712864000000000/WRITER</c>.</summary>
    /// <param name="SequenceNr">The last imported sequence number.</param>
    /// <param name="IsComplete">Whether the snapshots and deletions were imported too.</param>
    /// <param name="Identity">The timestamp and writer of that event; empty if it was deleted in the source.</param>
    private sealed record Mark(long SequenceNr, bool IsComplete, string Identity)
    {
        public static Mark Of(EventStoreEntry key) =>
            Encoding.UTF8.GetString(key.Value.Span).Split(' ', 3) is [var text, ("complete" or "partial") and var state, var identity]
                && long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
                ? new Mark(number, state == "complete", identity)
                : throw new InvalidDataException(
                    $"The key {Encoding.UTF8.GetString(key.Key.Span)} is not a record of an import: another client has written it.");

        public byte[] Encode() => Encoding.UTF8.GetBytes(FormattableString.Invariant($"{SequenceNr} {(IsComplete ? "complete" : "partial")} {Identity}"));
    }
}
