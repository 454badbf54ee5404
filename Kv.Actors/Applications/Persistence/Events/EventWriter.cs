using System.Globalization;

namespace Kv.Actors.Events;

/// <summary>An event that is about to be stored.</summary>
internal readonly record struct NewEvent(long SequenceNr, EventRecord Record)
{
    /// <summary>Number of keys that it has: its own, and one for each tag.</summary>
    public int Keys => 1 + Record.Tags.Count;
}

/// <summary>Writes and deletes the events of persistent actors. Thread-safe.</summary>
/// <remarks>
/// <see cref="EventFence"/> supplies the conditions that exclude other writers.
/// A write whose response was lost is resent with the additional condition that its first event is missing. It is applied once: either its event is found, or
/// its conditions still hold, or they never will again. If the first attempt arrives after that, it puts the same event a second time. Where that would be
/// observable, the first attempt already has the additional condition: for tagged events, because tag readers follow revisions.
/// </remarks>
internal sealed class EventWriter
{
    /// <summary>Maximum number of events in an atomic write, with at most one tag each. Release 0.3.0 rejects more than 10,000 parts.</summary>
    public const int MaxAtomicEvents = 4000;

    /// <summary>Maximum number of keys in an atomic write.</summary>
    public const int MaxAtomicKeys = 2 * MaxAtomicEvents;

    /// <summary>Number of tagged events after which this writer starts a new section of the tag index. A reader that resumes has to scan one section.</summary>
    private const int EventsPerSection = 1000;

    private readonly RetryingEventStore _store;
    private readonly RetryingEventStore _once;                  // for the reads within a write, which has its own retries
    private readonly EventFence _onceFence;
    private readonly EventKeys _keys;
    private readonly EventBatcher _batcher;
    private readonly TimeSpan _patience;
    private readonly int _eventsPerSection;
    private long _section;
    private int _inSection;
    private volatile Task _sectionChange = Task.CompletedTask;

    /// <summary>Creates the writer of a process.</summary>
    /// <param name="patience">How long a call is retried while the store does not answer.</param>
    /// <param name="eventsPerSection">Number of tagged events in a section of the tag index.</param>
    public EventWriter(IEventStore store, EventKeys keys, TimeSpan patience, int eventsPerSection = EventsPerSection)
    {
        (_store, _once, _batcher) = (new RetryingEventStore(store, patience), new RetryingEventStore(store, TimeSpan.MinValue), new EventBatcher(store));
        (_keys, _patience, _eventsPerSection) = (keys, patience, eventsPerSection);
        (Fence, _onceFence) = (new EventFence(_store, keys), new EventFence(_once, keys));
    }

    /// <summary>Guards the other changes of this writer's actors.</summary>
    public EventFence Fence { get; }

    /// <summary>Finds the highest sequence number, after the writes of the id that this process has in flight. It changes nothing in the store.</summary>
    /// <param name="owner">The actor that recovers.</param>
    /// <param name="cancel">Cancels the wait for a store that does not answer.</param>
    public async Task<long> RecoverAsync(EventOwner owner, CancellationToken cancel)
    {
        await Fence.Writes.WaitAsync(owner.Id).ConfigureAwait(false);
        var history = await Fence.ReadAsync(owner, cancel).ConfigureAwait(false);
        owner.Known = history;
        return history.Highest;
    }

    /// <summary>Writes events of an actor, all of them or none. An actor that has not recovered may append to any history.</summary>
    /// <param name="events">The events, in order.</param>
    /// <param name="note">Another key to put in the same transaction.</param>
    /// <exception cref="EventStoreException">The events were not stored, or the outcome is unknown; the message says which and why.</exception>
    public Task WriteAsync(EventOwner owner, IReadOnlyList<NewEvent> events, (byte[] Key, ReadOnlyMemory<byte> Value)? note = null) =>
        Fence.Writes.RunAsync(owner.Id, () => WriteInOrderAsync(owner, events, note));

    /// <summary>Deletes the events of a persistence id up to a sequence number. The highest number is remembered.</summary>
    /// <param name="toSequenceNr">The last event to delete.</param>
    /// <param name="owner">The actor that asks, if it has recovered; null for a tool, which may always delete.</param>
    /// <param name="cancel">Cancels the wait for a store that does not answer.</param>
    /// <exception cref="EventStoreException">The actor does not know the last event, or the store did not answer.</exception>
    public Task DeleteAsync(string id, long toSequenceNr, EventOwner? owner, CancellationToken cancel)
    {
        return new EventDeletion(_store, _keys, id, CommitAsync).RunAsync(toSequenceNr, cancel);

        Task<(long, bool)> CommitAsync(EventStoreWrite change) => owner is null
            ? _store.CommitPatientlyAsync(change, cancel)
            : Fence.CommitAsync(owner, change, _store, $"The events of {id} were not deleted", cancel);
    }

    private async Task WriteInOrderAsync(EventOwner owner, IReadOnlyList<NewEvent> events, (byte[] Key, ReadOnlyMemory<byte> Value)? note)
    {
        var (began, hasTags) = (_store.Clock.GetTimestamp(), events.Any(static one => one.Record.Tags.Count > 0));
        var mayExist = hasTags;
        var wasResent = false;
        for (var pause = RetryingEventStore.FirstPause; ; pause = RetryingEventStore.PauseAfter(pause))
        {
            try
            {
                var known = owner.Known ??= await _onceFence.ReadAsync(owner, CancellationToken.None).ConfigureAwait(false);
                if (events[0].SequenceNr <= known.Highest)
                {
                    throw new EventStoreException(
                        EventStoreFailure.Displaced,
                        $"Event {events[0].SequenceNr} of {owner.Id} was not stored: the stored history already ends at {known.Highest}.");
                }

                var section = hasTags ? await SectionAsync().ConfigureAwait(false) : 0;
                var (revision, isMade, last) = await SendAsync(owner, known, events, note, mayExist, section).ConfigureAwait(false);
                mayExist = true;
                if (isMade)
                {
                    owner.Known = new KnownHistory(events[^1].SequenceNr, 0, owner.Claim, LastEvent.Of(revision, last));
                    if (hasTags)
                    {
                        BeginSection(revision, events.Count);
                    }

                    return;
                }

                // A new section fails every write in flight, so these are resent without reading why. Any other cause fails them again.
                var hasNewSection = hasTags && Volatile.Read(ref _section) > section;
                if (hasNewSection && !wasResent)
                {
                    wasResent = true;
                    continue;
                }

                if (await IsStoredAsync(owner, known, events).ConfigureAwait(false))
                {
                    return;
                }
            }
            catch (EventStoreException failure) when (failure.IsTemporary)
            {
                if (_store.Clock.GetElapsedTime(began) > _patience)
                {
                    throw new EventStoreException(
                        failure.Failure,
                        string.Create(
                            CultureInfo.InvariantCulture,
                            $"Event {events[0].SequenceNr} of {owner.Id} could not be stored within {_patience.TotalSeconds} s, "
                                + $"but may still appear at the next recovery: {failure.Message}"), failure);
                }

                mayExist = true;
                await _store.PauseAsync(pause, CancellationToken.None).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Sends one attempt. <paramref name="mayExist"/> adds the condition that the first event is missing.</summary>
    /// <returns>The outcome, and the value of the last event.</returns>
    private async Task<(long Revision, bool IsApplied, ReadOnlyMemory<byte> Last)> SendAsync(
        EventOwner owner, KnownHistory known, IReadOnlyList<NewEvent> events, (byte[] Key, ReadOnlyMemory<byte> Value)? note, bool mayExist, long section)
    {
        var (write, isWriter, last) = (Fence.Guard(owner, known), known.HasWriter(owner.Claim), ReadOnlyMemory<byte>.Empty);
        if (!isWriter)
        {
            write.Puts.Add((owner.Writer, owner.Claim));
        }
        else if (mayExist)
        {
            write.Conditions.Add((EventKeys.Numbered(owner.Events, events[0].SequenceNr), 0));
        }

        List<byte[]>? places = null;
        foreach (var (number, record) in events)
        {
            var key = EventKeys.Numbered(owner.Events, number);
            if (record.Tags.Count == 0)
            {
                last = record.Encode();
                write.Puts.Add((key, last));
                continue;
            }

            if (places is null)
            {
                places = [];
                write.Conditions.Add((_keys.Section, section));
            }

            var place = new byte[sizeof(int)];
            places.Add(place);
            last = (record with { Section = section }).Encode();
            write.Puts.Add((key, last));
            write.Puts.AddRange(record.Tags.Select(tag => (_keys.Tagged(_keys.TagOf(tag), section, key), (ReadOnlyMemory<byte>)place)));
        }

        if (!isWriter && known.IdRevision == 0)
        {
            write.Puts.Add((_keys.Id(owner.Id), "0"u8.ToArray()));
        }

        if (note is { } other)
        {
            write.Puts.Add(other);
        }

        var (revision, isApplied) = await _batcher.CommitAsync(write, places).ConfigureAwait(false);
        return (revision, isApplied, last);
    }

    /// <summary>Finds out why the conditions of a write were not true.</summary>
    /// <returns>True if its events exist, from an attempt whose response was lost; false if it must be resent.</returns>
    /// <exception cref="EventStoreException">Another actor has stored events, so these will never be stored.</exception>
    private async Task<bool> IsStoredAsync(EventOwner owner, KnownHistory known, IReadOnlyList<NewEvent> events)
    {
        var (number, record) = events[^1];
        var key = EventKeys.Numbered(owner.Events, number);

        // The history is read first: an earlier attempt that arrives between the two reads must not look like another writer's.
        var history = await _onceFence.ReadAsync(owner, CancellationToken.None).ConfigureAwait(false);
        var (found, _) = await _once.GetAsync([key, _keys.Section], CancellationToken.None).ConfigureAwait(false);
        if (found[0] is { } there && EventRecord.Decode(there.Value, key) is var other
            && (other.WriterGuid, other.Timestamp) == (record.WriterGuid, record.Timestamp) && other.Payload.Span.SequenceEqual(record.Payload.Span))
        {
            owner.Known = new KnownHistory(number, 0, owner.Claim, LastEvent.Of(there.CreateRevision, there.Value));
            return true;
        }

        if (found[0] is null && history.Highest == number && history.HasWriter(owner.Claim))
        {
            owner.Known = history;                             // stored, and deleted since
            return true;
        }

        Volatile.Write(ref _section, found[1]?.ModRevision ?? 0);
        _ = EventFence.Check(owner, known, history, $"Event {events[0].SequenceNr} of {owner.Id} was not stored");
        return false;
    }

    /// <summary>Returns the current section of the tag index, and starts the first section if there is none.</summary>
    private async Task<long> SectionAsync()
    {
        // A write that is queued behind the change would fail. Each waits on its own task: of the awaiters of one task, all but the first would
        // continue on the thread pool, outside a simulation's control.
        if (_sectionChange is { IsCompleted: false } change)
        {
            await change.ContinueWith(static _ => { }, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default)
                .ConfigureAwait(false);
        }

        if (Volatile.Read(ref _section) is > 0 and var known)
        {
            return known;
        }

        var (found, _) = await _once.GetAsync([_keys.Section], CancellationToken.None).ConfigureAwait(false);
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
        if (Interlocked.Add(ref _inSection, events) >= _eventsPerSection && Volatile.Read(ref _section) is > 0 and var section && section < revision)
        {
            Interlocked.Exchange(ref _inSection, 0);
            _sectionChange = _batcher.CommitAsync(SectionAfter(section)).ContinueWith(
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
        new() { Conditions = { (_keys.Section, section) }, Puts = { (_keys.Section, ReadOnlyMemory<byte>.Empty) } };
}
