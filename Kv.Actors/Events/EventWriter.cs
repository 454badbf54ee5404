using System.Globalization;
using System.Text;

namespace Kv.Actors.Events;

/// <summary>An event that is about to be stored.</summary>
internal readonly record struct NewEvent(long SequenceNr, EventRecord Record)
{
    /// <summary>Number of keys that it has: its own, and one for each tag.</summary>
    public int Keys => 1 + Record.Tags.Count;
}

/// <summary>Writes and deletes the events of persistent actors. Thread-safe.</summary>
/// <remarks>
/// Each recovery updates the writer key of the persistence id. Every later write is conditional on that key being unchanged since the actor's own recovery:
/// <code>
///  A recovers          writers/cart = A at revision 10
///  A writes event 1    if writers/cart is at 10, put events/cart/1                              applied
///  B recovers          writers/cart = B at revision 12, and reads event 1
///  A writes event 2    if writers/cart is at 10 …                                               refused, whatever A believes
/// </code>
/// A write whose response was lost is resent with the additional condition that its first event is missing. It is applied once: either its event is found, or
/// its conditions still hold, or they never will again. If the first attempt arrives after that, it puts the same event a second time. Where that would be
/// observable, the first attempt already has the additional condition: for tagged events, because tag readers follow revisions, and for an id's very first
/// event, because it puts the id's key, which a deletion changes.
/// </remarks>
internal sealed class EventWriter(IEventStore store, EventKeys keys, TimeSpan patience, int eventsPerSection = EventWriter.EventsPerSection)
{
    /// <summary>Maximum number of events in an atomic write, with at most one tag each. The server rejects transactions with more than 10,000 parts.</summary>
    public const int MaxAtomicEvents = 4000;

    /// <summary>Maximum number of keys in an atomic write.</summary>
    public const int MaxAtomicKeys = 2 * MaxAtomicEvents;

    /// <summary>Number of tagged events after which this writer starts a new section of the tag index. A reader that resumes has to scan one section.</summary>
    private const int EventsPerSection = 1000;

    private const int DeletedAtOnce = 100;

    private static readonly TimeSpan _firstPause = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan _longestPause = TimeSpan.FromSeconds(1);

    private readonly EventBatcher _batcher = new(store);
    private long _section;
    private int _inSection;

    /// <summary>Takes over the right to write from the previous owner, and finds the highest sequence number.</summary>
    /// <param name="owner">The new owner.</param>
    /// <param name="token">A string that is unique to this owner. It is human-readable, so that an operator can identify the owner.</param>
    /// <param name="cancel">Cancels the wait for a store that does not answer.</param>
    public async Task<long> RecoverAsync(EventOwner owner, string token, CancellationToken cancel)
    {
        var claim = new EventStoreWrite { Puts = { (owner.Writer, Encoding.UTF8.GetBytes(token)) } };
        // If this write is applied twice, the next write detects the later revision.
        var revision = await RepeatAsync(async () => (await _batcher.CommitAsync(claim).ConfigureAwait(false)).Revision, cancel).ConfigureAwait(false);
        var last = await store.ReadAsync(
            new EventStoreQuery(owner.Events, EventKeys.After(owner.Events)) { Limit = 1, Descending = true, AtLeast = revision },
            cancel).ConfigureAwait(false);
        (owner.Revision, owner.Token) = (revision, token);
        if (last.Entries is [var newest])
        {
            owner.HasEvents = true;
            return EventKeys.NumberOf(newest.Key.Span);
        }

        var (found, _) = await store.GetAsync([keys.Id(owner.Id)], cancel).ConfigureAwait(false);
        owner.HasEvents = found[0] is not null;
        return found[0] is { } id ? DeletedOf(id) : 0;
    }

    /// <summary>Writes events of an actor, all of them or none.</summary>
    /// <exception cref="EventStoreException">The events were not stored, or the outcome is unknown; the message says which and why.</exception>
    public async Task WriteAsync(EventOwner owner, IReadOnlyList<NewEvent> events)
    {
        var (began, hasTags) = (store.Clock.GetTimestamp(), events.Any(static one => one.Record.Tags.Count > 0));
        var mayExist = hasTags || owner is not { Revision: > 0, HasEvents: true };
        for (var pause = _firstPause; ; pause = pause < _longestPause ? 2 * pause : pause)
        {
            try
            {
                var (revision, isMade) = await SendAsync(owner, events, mayExist).ConfigureAwait(false);
                mayExist = true;
                if (isMade || await IsStoredAsync(owner, events).ConfigureAwait(false))
                {
                    owner.HasEvents = true;
                    if (isMade && hasTags)
                    {
                        BeginSection(revision, events.Count);
                    }

                    return;
                }
            }
            catch (EventStoreException failure) when (failure.IsTemporary)
            {
                if (store.Clock.GetElapsedTime(began) > patience)
                {
                    throw new EventStoreException(
                        failure.Failure,
                        string.Create(
                            CultureInfo.InvariantCulture,
                            $"Event {events[0].SequenceNr} of {owner.Id} could not be stored within {patience.TotalSeconds} s, "
                                + $"but may still appear at the next recovery: {failure.Message}"), failure);
                }

                mayExist = true;
                await store.PauseAsync(pause, CancellationToken.None).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Deletes the events of a persistence id up to a sequence number. The highest number is remembered.</summary>
    public async Task DeleteAsync(string id, long toSequenceNr, CancellationToken cancel)
    {
        var events = keys.EventsOf(id);
        var last = await store.ReadAsync(new EventStoreQuery(events, EventKeys.After(events)) { Limit = 1, Descending = true }, cancel).ConfigureAwait(false);
        if (last.Entries is not [var newest])
        {
            return;
        }

        var highest = EventKeys.NumberOf(newest.Key.Span);
        var to = Math.Min(toSequenceNr, highest);
        if (to == highest)
        {
            await RepeatAsync(() => RememberAsync(id, to, cancel), cancel).ConfigureAwait(false);
        }

        var end = EventKeys.Next(EventKeys.Numbered(events, to));
        while (true)
        {
            var page = await store.ReadAsync(new EventStoreQuery(events, end) { Limit = DeletedAtOnce }, cancel).ConfigureAwait(false);
            if (page.Entries.Count == 0)
            {
                return;
            }

            var delete = new EventStoreWrite { Deletes = { (events, EventKeys.Next(page.Entries[^1].Key.Span)) } };
            foreach (var entry in page.Entries)
            {
                var (key, record) = (entry.Key.ToArray(), EventRecord.Decode(entry.Value, entry.Key.Span));
                delete.Deletes.AddRange(record.Tags.Select(tag => (keys.Tagged(keys.TagOf(tag), record.Section, key), (byte[]?)null)));
            }

            await RepeatAsync(() => _batcher.CommitAsync(delete), cancel).ConfigureAwait(false);
        }
    }

    /// <summary>Records the highest sequence number before the last event is deleted. A higher number from another deletion is kept.</summary>
    private async Task<bool> RememberAsync(string id, long highest, CancellationToken cancel)
    {
        var key = keys.Id(id);
        var (found, _) = await store.GetAsync([key], cancel).ConfigureAwait(false);
        if (found[0] is { } known && DeletedOf(known) >= highest)
        {
            return true;
        }

        var note = new EventStoreWrite
        {
            Conditions = { (key, found[0]?.ModRevision ?? 0) },
            Puts = { (key, Encoding.UTF8.GetBytes(highest.ToString(CultureInfo.InvariantCulture))) },
        };
        return (await _batcher.CommitAsync(note).ConfigureAwait(false)).IsApplied
            ? true
            : throw new EventStoreException(EventStoreFailure.NotDone, $"Another process is deleting the events of {id} at the same time.");
    }

    private static long DeletedOf(EventStoreEntry id) => long.TryParse(id.Value.Span, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
        ? number
        : throw new InvalidDataException(
            $"The key {Encoding.UTF8.GetString(id.Key.Span)} must hold the highest deleted sequence number, "
                + $"but holds {Encoding.UTF8.GetString(id.Value.Span)}.");

    /// <param name="owner">The actor.</param>
    /// <param name="mayExist">Whether the events may already exist, from an earlier attempt or from a writer without the right to write.</param>
    private async Task<(long Revision, bool IsApplied)> SendAsync(EventOwner owner, IReadOnlyList<NewEvent> events, bool mayExist)
    {
        var write = new EventStoreWrite { Conditions = { (owner.Writer, owner.Revision) } };
        if (mayExist)
        {
            write.Conditions.Add((EventKeys.Numbered(owner.Events, events[0].SequenceNr), 0));
        }

        var (section, places) = (0L, (List<byte[]>?)null);
        foreach (var (number, record) in events)
        {
            var key = EventKeys.Numbered(owner.Events, number);
            if (record.Tags.Count == 0)
            {
                write.Puts.Add((key, record.Encode()));
                continue;
            }

            if (places is null)
            {
                places = [];
                section = await SectionAsync().ConfigureAwait(false);
                write.Conditions.Add((keys.Section, section));
            }

            var place = new byte[sizeof(int)];
            places.Add(place);
            write.Puts.Add((key, (record with { Section = section }).Encode()));
            write.Puts.AddRange(record.Tags.Select(tag => (keys.Tagged(keys.TagOf(tag), section, key), (ReadOnlyMemory<byte>)place)));
        }

        if (!owner.HasEvents)
        {
            write.Puts.Add((keys.Id(owner.Id), "0"u8.ToArray()));
        }

        return await _batcher.CommitAsync(write, places).ConfigureAwait(false);
    }

    /// <summary>Finds out why the conditions of a write were not true.</summary>
    /// <returns>True if its events exist, from an attempt whose response was lost; false if it must be resent.</returns>
    /// <exception cref="EventStoreException">Another actor has the right to write, so these events will never be stored.</exception>
    private async Task<bool> IsStoredAsync(EventOwner owner, IReadOnlyList<NewEvent> events)
    {
        var (number, record) = events[0];
        var key = EventKeys.Numbered(owner.Events, number);
        var (found, _) = await store.GetAsync([key, owner.Writer, keys.Section], CancellationToken.None).ConfigureAwait(false);
        if (found[0] is { } there)
        {
            var other = EventRecord.Decode(there.Value, key);
            return (other.WriterGuid, other.Timestamp) == (record.WriterGuid, record.Timestamp) ? true : throw new EventStoreException(
                EventStoreFailure.Refused,
                $"Event {number} of {owner.Id} was already stored by another actor with the same persistence id. This actor must stop, "
                    + "because its state lacks that event.");
        }

        Volatile.Write(ref _section, found[2]?.ModRevision ?? 0);
        if ((found[1]?.ModRevision ?? 0) == owner.Revision)
        {
            return false;
        }

        var writer = found[1] is { } claimed ? Encoding.UTF8.GetString(claimed.Value.Span) : "unknown, because the writer's key was deleted";
        if (writer == owner.Token && found[1] is { } own)
        {
            owner.Revision = own.ModRevision;                  // the recovery was applied twice because its first response was lost
            return false;
        }

        throw new EventStoreException(
            EventStoreFailure.Refused,
            $"Event {number} of {owner.Id} was not stored: another actor with the same persistence id has recovered in the meantime. "
                + $"The current writer is {writer}.");
    }

    /// <summary>Returns the current section of the tag index, and starts the first section if there is none.</summary>
    private async Task<long> SectionAsync()
    {
        if (Volatile.Read(ref _section) is > 0 and var known)
        {
            return known;
        }

        var (found, _) = await store.GetAsync([keys.Section], CancellationToken.None).ConfigureAwait(false);
        if (found[0] is not { } section)
        {
            _ = await _batcher.CommitAsync(SectionAfter(0)).ConfigureAwait(false);
            return await SectionAsync().ConfigureAwait(false);
        }

        Volatile.Write(ref _section, section.ModRevision);
        return section.ModRevision;
    }

    /// <summary>Starts a new section in the background after enough events. If that fails, the next write tries again.</summary>
    private void BeginSection(long revision, int events)
    {
        if (Interlocked.Add(ref _inSection, events) >= eventsPerSection && Volatile.Read(ref _section) is > 0 and var section && section < revision)
        {
            Interlocked.Exchange(ref _inSection, 0);
            _ = _batcher.CommitAsync(SectionAfter(section)).ContinueWith(
                begun =>
                {
                    // Writers that still use the old section detect the change themselves.
                    _ = begun.Exception;
                    Interlocked.CompareExchange(
                        ref _section, begun.IsCompletedSuccessfully && begun.Result.IsApplied ? begun.Result.Revision : section, section);
                },
                CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        }
    }

    private EventStoreWrite SectionAfter(long section) =>
        new() { Conditions = { (keys.Section, section) }, Puts = { (keys.Section, ReadOnlyMemory<byte>.Empty) } };

    /// <summary>Retries an idempotent operation until it gets a response.</summary>
    private async Task<T> RepeatAsync<T>(Func<Task<T>> call, CancellationToken cancel)
    {
        var began = store.Clock.GetTimestamp();
        for (var pause = _firstPause; ; pause = pause < _longestPause ? 2 * pause : pause)
        {
            try
            {
                return await call().ConfigureAwait(false);
            }
            catch (EventStoreException failure) when (failure.IsTemporary && store.Clock.GetElapsedTime(began) <= patience)
            {
                await store.PauseAsync(pause, cancel).ConfigureAwait(false);
            }
        }
    }
}
