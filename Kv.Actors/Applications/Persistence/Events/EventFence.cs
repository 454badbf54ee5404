using System.Globalization;
using System.Text;

namespace Kv.Actors.Events;

/// <summary>Lets an actor change the events and snapshots of a persistence id only if it knows the id's last event. Thread-safe.</summary>
/// <remarks>
/// A recovery only reads. An actor's first events are conditional on the history still ending where it did, and they also put the writer key. From then on the
/// value of that key excludes other writers, because each must change it first:
/// <code>
///  A recovers        the history ends at 0
///  A writes 1        if no event is above 0: put event 1 and writers/cart     applied
///  B recovers        the history ends at 1; A is not affected
///  B writes 2        if no event is above 1: put event 2 and writers/cart     applied
///  A writes 2        if writers/cart names A …                                refused, and so are its snapshots and deletions
/// </code>
/// Release 0.1.0 puts the writer key when an actor recovers, and writes while the key is unchanged. So both kinds of writer exclude each other.
/// A restore from a backup can remove events without changing the writer key, and can reuse revisions. So every change also requires that the last known event
/// exists, and compares the writer key by its value, which is unique to an incarnation.
/// </remarks>
internal sealed class EventFence(RetryingEventStore store, EventKeys keys)
{
    /// <summary>The event writes of this process. Two writes of an id must not share a transaction, whose conditions are all evaluated first.</summary>
    public OrderedCalls Writes { get; } = new(store);

    /// <summary>Reads the end of the history.</summary>
    public async Task<KnownHistory> ReadAsync(EventOwner owner, CancellationToken cancel)
    {
        // In this order, because a deletion records the highest number in the id's key before it deletes the last event.
        var last = await store.ReadAsync(EventKeys.Numbers(owner.Events) with { Limit = 1, Descending = true }, cancel).ConfigureAwait(false);
        var (found, revision) = await store.GetAsync([keys.Id(owner.Id), owner.Writer], cancel).ConfigureAwait(false);
        var stored = last.Entries is [var newest] ? EventKeys.NumberOf(owner.Events, newest.Key.Span) : 0;
        var deleted = found[0] is { } id ? DeletedOf(id) : 0;
        var highest = Math.Max(stored, deleted);
        return new KnownHistory(
            highest, found[0]?.ModRevision ?? 0, found[1]?.Value.ToArray(),
            stored > 0 && stored == highest ? LastEvent.Of(last.Entries[0].CreateRevision, last.Entries[0].Value) : null)
        { Revision = revision, Deleted = deleted };
    }

    /// <summary>Creates an empty write that is applied only if the history is as known.</summary>
    public EventStoreWrite Guard(EventOwner owner, KnownHistory known)
    {
        var last = EventKeys.Numbered(owner.Events, known.Highest);
        var write = known.HasWriter(owner.Claim)
            ? new EventStoreWrite()
            : new EventStoreWrite
            {
                Conditions = { (keys.Id(owner.Id), known.IdRevision) },
                MustBeEmpty = (EventKeys.Next(last), EventKeys.Numbers(owner.Events).End),
            };
        if (known.Highest == 0 && write.MustBeEmpty is not null)
        {
            return write;
        }

        if (known.Writer is { } writer)
        {
            write.Values.Add((owner.Writer, writer));
        }
        else
        {
            write.Conditions.Add((owner.Writer, 0));
        }

        if (known.Last is { } stored)
        {
            write.Created.Add((last, stored.CreateRevision));
        }
        else
        {
            write.Values.Add((keys.Id(owner.Id), DeletedValue(known.Highest)));
        }

        return write;
    }

    /// <summary>Compares an actor's knowledge with the store after a guarded write was not applied, and updates its revisions.</summary>
    /// <param name="used">The history that guarded the write.</param>
    /// <param name="found">The result of <see cref="ReadAsync"/> after the write.</param>
    /// <param name="refusal">The first words of the error.</param>
    /// <returns>True if the guard held, so that another condition was false.</returns>
    /// <exception cref="EventStoreException">The actor does not know the last event.</exception>
    public static bool Check(EventOwner owner, KnownHistory used, KnownHistory found, string refusal)
    {
        if (!ReferenceEquals(owner.Known, used))
        {
            return false;
        }

        if (found.Highest > used.Highest)
        {
            var writer = found.Writer is { } value ? Encoding.UTF8.GetString(value).Split('\n')[0] : "unknown, because the writer's key was deleted";
            throw new EventStoreException(
                EventStoreFailure.Displaced,
                $"{refusal}: another actor with the same persistence id has stored events in the meantime. The current writer is {writer}.");
        }

        if (found.Highest < used.Highest)
        {
            throw Displaced(
                $"{refusal}: the actor knows event {used.Highest}, but the stored history ends at {found.Highest}",
                "The store was restored from a backup, or its keys were deleted.");
        }

        var hasSameWriter = used.Highest == 0 || used.HasWriter(found.Writer);
        if (used.Last is { } known && found.Last is { } stored)
        {
            if (known.Hash != stored.Hash)
            {
                throw Displaced(
                    $"{refusal}: the stored event {used.Highest} is not the event that the actor knows",
                    "The store was restored from a backup, or its keys were deleted, and another actor has stored events since.");
            }
        }
        else if (!hasSameWriter)
        {
            throw Displaced(
                $"{refusal}: the writer has changed, and event {used.Highest} is deleted",
                "Another actor has taken over the persistence id, or the store was restored from a backup.");
        }

        owner.Refresh(used, found);
        return hasSameWriter && used.Last == found.Last && (used.HasWriter(owner.Claim) || used.IdRevision == found.IdRevision);

        static EventStoreException Displaced(FormattableString fact, string cause) =>
            new(EventStoreFailure.Displaced, $"{FormattableString.Invariant(fact)}. {cause}");
    }

    /// <summary>Commits a change other than new events, if the actor knows the last event. The actor does not become the writer by it.</summary>
    /// <param name="change">The change, with conditions of its own. It must be safe to apply twice.</param>
    /// <param name="target">The store to change. If it is not the journal's, the check precedes the change instead of being part of it.</param>
    /// <param name="refusal">The first words of the error.</param>
    /// <param name="cancel">Cancels the wait for a store that does not answer.</param>
    /// <returns>The revision, and whether the change's own conditions were true.</returns>
    /// <exception cref="EventStoreException">The actor does not know the last event, or the store did not answer.</exception>
    public async Task<(long Revision, bool IsApplied)> CommitAsync(
        EventOwner owner, EventStoreWrite change, RetryingEventStore target, string refusal, CancellationToken cancel)
    {
        if (!ReferenceEquals(target.Connection, store.Connection))
        {
            _ = await CommitAsync(owner, new EventStoreWrite(), store, refusal, cancel).ConfigureAwait(false);
            return await target.CommitPatientlyAsync(change, cancel).ConfigureAwait(false);
        }

        while (true)
        {
            var known = owner.Known!;
            var write = Guard(owner, known);
            write.Conditions.AddRange(change.Conditions);
            write.Values.AddRange(change.Values);
            write.Created.AddRange(change.Created);
            write.Puts.AddRange(change.Puts);
            write.Deletes.AddRange(change.Deletes);
            var done = await target.CommitPatientlyAsync(write, cancel).ConfigureAwait(false);
            if (done.IsApplied)
            {
                return done;
            }

            var found = await ReadAsync(owner, cancel).ConfigureAwait(false);
            await Writes.WaitAsync(owner.Id).ConfigureAwait(false);             // the newer events may be the actor's own
            if (Check(owner, known, found, refusal))
            {
                return done;
            }
        }
    }

    /// <summary>The value of an id's key when all events up to a number are deleted.</summary>
    public static byte[] DeletedValue(long highest) => Encoding.UTF8.GetBytes(highest.ToString(CultureInfo.InvariantCulture));

    /// <summary>The number in an id's key; null if the value is not a sequence number.</summary>
    public static long? TryDeletedOf(EventStoreEntry id) =>
        long.TryParse(id.Value.Span, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            && number <= EventKeys.MaxNumber && id.Value.Span.SequenceEqual(DeletedValue(number))
            ? number
            : null;

    /// <summary>The number in an id's key: all events up to it were deleted.</summary>
    public static long DeletedOf(EventStoreEntry id) => TryDeletedOf(id) ?? throw new InvalidDataException(
        $"The key {Encoding.UTF8.GetString(id.Key.Span)} must hold the highest deleted sequence number, but holds {Encoding.UTF8.GetString(id.Value.Span)}. "
            + "Set it to 0 if the id still has events, or else to its highest sequence number.");
}

/// <summary>The actor that asks for a change, and the fence of its journal.</summary>
internal sealed record FencedActor(EventOwner Owner, EventFence Fence);
