using System.Globalization;
using System.Text;

namespace Kv.Actors.Events;

/// <summary>Lets an actor change the events and snapshots of a persistence id only if it knows the id's last event. Thread-safe.</summary>
/// <remarks>
/// A recovery only reads. An actor's first events are conditional on the history still ending where it did, and they also put the writer key. From then on the
/// revision of that key is the only condition, because every other writer must change it first:
/// <code>
///  A recovers        the history ends at 0
///  A writes 1        if no event is above 0: put event 1 and writers/cart     applied at revision 10
///  B recovers        the history ends at 1; A is not affected
///  B writes 2        if no event is above 1: put event 2 and writers/cart     applied at revision 12
///  A writes 2        if writers/cart is at 10 …                               refused, and so are its snapshots and deletions
/// </code>
/// Release 0.1.0 puts the writer key when an actor recovers, and writes while the key is unchanged. So both kinds of writer exclude each other.
/// </remarks>
/// <param name="store">The journal's store.</param>
/// <param name="keys">The journal's keys.</param>
internal sealed class EventFence(PatientEventStore store, EventKeys keys)
{
    /// <summary>The event writes of this process. Two writes of an id must not share a transaction, whose conditions are all evaluated first.</summary>
    public OrderedCalls Writes { get; } = new(store);

    /// <summary>Reads the end of the history, and the writer key.</summary>
    public async Task<(KnownHistory History, EventStoreEntry? Writer)> ReadAsync(EventOwner owner, CancellationToken cancel)
    {
        // In this order, because a deletion records the highest number in the id's key before it deletes the last event.
        var last = await store.ReadAsync(
            new EventStoreQuery(owner.Events, EventKeys.After(owner.Events)) { Limit = 1, Descending = true, KeysOnly = true }, cancel).ConfigureAwait(false);
        var (found, revision) = await store.GetAsync([keys.Id(owner.Id), owner.Writer], cancel).ConfigureAwait(false);
        var highest = Math.Max(last.Entries is [var newest] ? EventKeys.NumberOf(newest.Key.Span) : 0, found[0] is { } id ? DeletedOf(id) : 0);
        return (new KnownHistory(highest, found[0]?.ModRevision ?? 0, 0) { Revision = revision }, found[1]);
    }

    /// <summary>Creates an empty write that is applied only if the history is as known.</summary>
    public EventStoreWrite Guard(EventOwner owner, KnownHistory known) => known.WriterRevision > 0
        ? new() { Conditions = { (owner.Writer, known.WriterRevision) } }
        : new()
        {
            Conditions = { (keys.Id(owner.Id), known.IdRevision) },
            MustBeEmpty = (EventKeys.Next(EventKeys.Numbered(owner.Events, known.Highest)), EventKeys.After(owner.Events)),
        };

    /// <summary>Compares an actor's knowledge with the store after a guarded write was not applied, and updates its revisions.</summary>
    /// <param name="owner">The actor.</param>
    /// <param name="used">The history that guarded the write.</param>
    /// <param name="found">The result of <see cref="ReadAsync"/> after the write.</param>
    /// <param name="refusal">The first words of the error.</param>
    /// <returns>True if the guard held, so that another condition was false.</returns>
    /// <exception cref="EventStoreException">The actor does not know the last event.</exception>
    public static bool Check(EventOwner owner, KnownHistory used, (KnownHistory History, EventStoreEntry? Writer) found, string refusal)
    {
        if (!ReferenceEquals(owner.Known, used))
        {
            return false;
        }

        if (used.WriterRevision > 0 && used.WriterRevision == found.Writer?.ModRevision)
        {
            return true;
        }

        if (found.History.Highest != used.Highest)
        {
            var writer = found.Writer is { } key ? Encoding.UTF8.GetString(key.Value.Span) : "unknown, because the writer's key was deleted";
            throw new EventStoreException(EventStoreFailure.Displaced, found.History.Highest > used.Highest
                ? $"{refusal}: another actor with the same persistence id has stored events in the meantime. The current writer is {writer}."
                : string.Create(
                    CultureInfo.InvariantCulture,
                    $"{refusal}: the actor knows event {used.Highest}, but the stored history ends at {found.History.Highest}. "
                        + $"The store was restored from a backup, or its keys were deleted."));
        }

        owner.Refresh(used, found.History);
        return used.WriterRevision == 0 && used.IdRevision == found.History.IdRevision;
    }

    /// <summary>Commits a change other than new events, if the actor knows the last event. The actor does not become the writer by it.</summary>
    /// <param name="owner">The actor.</param>
    /// <param name="change">The change, with conditions of its own. It must be safe to apply twice.</param>
    /// <param name="target">The store to change. If it is not the journal's, the check precedes the change instead of being part of it.</param>
    /// <param name="refusal">The first words of the error.</param>
    /// <param name="cancel">Cancels the wait for a store that does not answer.</param>
    /// <returns>The revision, and whether the change's own conditions were true.</returns>
    /// <exception cref="EventStoreException">The actor does not know the last event, or the store did not answer.</exception>
    public async Task<(long Revision, bool IsApplied)> CommitAsync(
        EventOwner owner, EventStoreWrite change, PatientEventStore target, string refusal, CancellationToken cancel)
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

    /// <summary>The number in an id's key: all events up to it were deleted.</summary>
    public static long DeletedOf(EventStoreEntry id) => long.TryParse(id.Value.Span, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
        ? number
        : throw new InvalidDataException(
            $"The key {Encoding.UTF8.GetString(id.Key.Span)} must hold the highest deleted sequence number, "
                + $"but holds {Encoding.UTF8.GetString(id.Value.Span)}.");
}

/// <summary>The actor that asks for a change, and the fence of its journal.</summary>
internal sealed record FencedActor(EventOwner Owner, EventFence Fence);
