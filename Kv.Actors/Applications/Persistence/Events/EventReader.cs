using System.Runtime.CompilerServices;

namespace Kv.Actors.Events;

/// <summary>Reads events and persistence ids, either the current ones only or also future ones. Thread-safe.</summary>
/// <remarks>Current data is read in pages, up to the revision of the first page. Later data comes from the store's change feed.</remarks>
internal sealed class EventReader(RetryingEventStore store, EventKeys keys)
{
    /// <summary>Reads the events of a persistence id in order of their sequence numbers.</summary>
    /// <param name="from">The first sequence number.</param>
    /// <param name="to">The last sequence number; a live read also ends there.</param>
    /// <param name="isLive">Whether future events are also read.</param>
    /// <param name="atLeast">For a recovery, which has called <see cref="SkipHeldAsync"/>, a revision that the state must include; otherwise 0.</param>
    public async IAsyncEnumerable<StoredEvent> ByIdAsync(
        string id, long from, long to, bool isLive, long atLeast, [EnumeratorCancellation] CancellationToken cancel)
    {
        var events = keys.EventsOf(id);
        var deleted = atLeast > 0 ? 0 : await DeletedAsync(id, cancel).ConfigureAwait(false);
        var next = await SkipHeldAsync(id, from, deleted, cancel).ConfigureAwait(false);
        to = Math.Min(to, EventKeys.MaxNumber);
        while (next <= to)
        {
            var revision = 0L;
            await foreach (var (page, upTo) in PagesAsync(
                EventKeys.Numbered(events, next), EventKeys.Next(EventKeys.Numbered(events, to)), atLeast, cancel).ConfigureAwait(false))
            {
                revision = upTo;
                foreach (var entry in page)
                {
                    yield return Read(id, events, entry);
                    next = EventKeys.NumberOf(entry.Key.Span) + 1;
                }
            }

            if (!isLive || next > to)
            {
                yield break;
            }

            await foreach (var changes in store.ChangesAsync(events, revision + 1, cancel).ConfigureAwait(false))
            {
                if (changes.IsReset)
                {
                    break;                                     // read again from the current position
                }

                foreach (var entry in changes.Puts)
                {
                    if (EventKeys.IsAmongNumbers(events, entry.Key.Span)
                        && EventKeys.NumberOf(events, entry.Key.Span) is var number && number >= next && number <= to)
                    {
                        yield return Read(id, events, entry);
                        next = number + 1;
                    }
                }

                if (next > to)
                {
                    break;
                }
            }

            cancel.ThrowIfCancellationRequested();
        }
    }

    /// <summary>Returns the sequence number at which a read starts, so that it leaves out the deleted events that a projection holds.</summary>
    /// <param name="deleted">The number in the id's key. It hides events only if it names one, because an import may record a gap there.</param>
    public async Task<long> SkipHeldAsync(string id, long from, long deleted, CancellationToken cancel)
    {
        var first = Math.Max(1, from);
        if (deleted < first)
        {
            return first;
        }

        var (found, _) = await store.GetAsync([EventKeys.Numbered(keys.EventsOf(id), deleted)], cancel, keysOnly: true).ConfigureAwait(false);
        return found[0] is null ? first : deleted + 1;
    }

    /// <summary>Reads the events with a tag in the order in which they were stored.</summary>
    /// <param name="after">The offset of the last event that is known; 0 for all.</param>
    /// <param name="isLive">Whether future events are also read.</param>
    public async IAsyncEnumerable<StoredEvent> ByTagAsync(string tag, long after, bool isLive, [EnumeratorCancellation] CancellationToken cancel)
    {
        var index = keys.TagOf(tag);
        var fetcher = new EventFetcher(store, keys);
        while (true)
        {
            var (section, revision) = await FirstSectionAsync(index, EventPosition.RevisionOf(after), cancel).ConfigureAwait(false);
            while (section > 0)
            {
                var found = await ReadSectionAsync(index, section, after, revision, cancel).ConfigureAwait(false);
                await foreach (var one in FetchAsync(fetcher, index, found, cancel).ConfigureAwait(false))
                {
                    yield return one;
                }

                var later = await store.ReadAsync(
                    EventKeys.Numbers(index) with { From = EventKeys.After(EventKeys.Numbered(index, section)), Limit = 1 }, cancel).ConfigureAwait(false);
                section = later.Entries is [var entry] ? EventKeys.SectionOf(index, entry.Key.Span) : 0;
                section = section < revision ? section : 0;    // the revisions in a section are higher than its number
            }

            if (!isLive)
            {
                yield break;
            }

            after = Math.Max(after, EventPosition.EndOf(revision));
            await foreach (var changes in store.ChangesAsync(index, revision + 1, cancel).ConfigureAwait(false))
            {
                if (changes.IsReset)
                {
                    break;
                }

                var added = changes.Puts.Where(put => EventKeys.IsAmongNumbers(index, put.Key.Span));
                await foreach (var one in FetchAsync(fetcher, index, [.. added.Select(Positioned)], cancel).ConfigureAwait(false))
                {
                    yield return one;
                }

                after = EventPosition.EndOf(changes.Revision);
            }

            cancel.ThrowIfCancellationRequested();
        }
    }

    /// <summary>Reads the last events with a tag, oldest first.</summary>
    /// <param name="count">The number of events, of those stored so far.</param>
    /// <param name="isLive">Whether future events are also read.</param>
    public async IAsyncEnumerable<StoredEvent> LastByTagAsync(string tag, int count, bool isLive, [EnumeratorCancellation] CancellationToken cancel)
    {
        var (index, after, revision) = (keys.TagOf(tag), 0L, 0L);
        for (var end = EventKeys.Numbers(index).End; count > 0;)
        {
            var last = await store.ReadAsync(EventKeys.Numbers(index) with { End = end, Limit = 1, Descending = true }, cancel).ConfigureAwait(false);
            revision = revision == 0 ? last.Revision : revision;
            if (last.Entries is not [var entry])
            {
                break;
            }

            var section = EventKeys.SectionOf(index, entry.Key.Span);
            var found = await ReadSectionAsync(index, section, 0, revision, cancel).ConfigureAwait(false);
            (after, count, end) = (found.Count >= count ? found[^count].Position - 1 : 0, count - found.Count, EventKeys.Numbered(index, section));
        }

        await foreach (var one in ByTagAsync(tag, after, isLive, cancel)
            .TakeWhile(one => isLive || one.Offset <= EventPosition.EndOf(revision)).ConfigureAwait(false))
        {
            yield return one;
        }
    }

    /// <summary>Reads all persistence ids that have ever had an event, each once.</summary>
    /// <param name="isLive">Whether future ids are also read.</param>
    public async IAsyncEnumerable<string> IdsAsync(bool isLive, [EnumeratorCancellation] CancellationToken cancel)
    {
        var after = 0L;
        while (true)
        {
            var revision = 0L;
            await foreach (var (page, upTo) in PagesAsync(keys.IdRoot, EventKeys.After(keys.IdRoot), 0, cancel).ConfigureAwait(false))
            {
                revision = upTo;
                foreach (var entry in page)
                {
                    if (entry.CreateRevision > after && await IdOfAsync(entry, cancel).ConfigureAwait(false) is { } id)
                    {
                        yield return id;
                    }
                }
            }

            if (!isLive)
            {
                yield break;
            }

            after = revision;
            await foreach (var changes in store.ChangesAsync(keys.IdRoot, revision + 1, cancel).ConfigureAwait(false))
            {
                if (changes.IsReset)
                {
                    break;
                }

                foreach (var entry in changes.Puts)
                {
                    if (entry.IsNew && await IdOfAsync(entry, cancel).ConfigureAwait(false) is { } id)
                    {
                        yield return id;
                    }
                }

                after = changes.Revision;
            }

            cancel.ThrowIfCancellationRequested();
        }
    }

    private static StoredEvent Read(string id, byte[] events, EventStoreEntry entry)
    {
        var number = EventKeys.NumberOf(events, entry.Key.Span);
        return new StoredEvent(id, number, number, EventRecord.Decode(entry.Value, entry.Key.Span));
    }

    private static (long Position, ReadOnlyMemory<byte> Key) Positioned(EventStoreEntry entry) => (EventPosition.Of(entry), entry.Key);

    private async Task<long> DeletedAsync(string id, CancellationToken cancel)
    {
        var (found, _) = await store.GetAsync([keys.Id(id)], cancel).ConfigureAwait(false);
        return found[0] is { } entry ? EventFence.TryDeletedOf(entry) ?? 0 : 0;
    }

    /// <summary>Returns the persistence id of a key; null if no writer has created the key. An id whose key was overwritten is still listed.</summary>
    private async ValueTask<string?> IdOfAsync(EventStoreEntry entry, CancellationToken cancel) =>
        keys.IdOf(entry.Key.Span) is { } id
            && (EventFence.TryDeletedOf(entry) is not null || (await store.GetAsync([keys.Writer(id)], cancel).ConfigureAwait(false)).Entries[0] is not null)
            ? id
            : null;

    private IAsyncEnumerable<(IEnumerable<EventStoreEntry> Page, long Revision)> PagesAsync(byte[] from, byte[] end, long atLeast, CancellationToken cancel) =>
        store.PagesAsync(new EventStoreQuery(from, end) { AtLeast = atLeast }, cancel);

    /// <summary>
    /// Finds the section with the first events after a position: the last section that started before the position's revision if it has any, otherwise the next
    /// section.
    /// </summary>
    /// <remarks>A section that started at the same revision is not enough: its start may share a transaction with events of the previous section.</remarks>
    private async Task<(long Section, long Revision)> FirstSectionAsync(byte[] index, long after, CancellationToken cancel)
    {
        if (after > 0)
        {
            var before = await store.ReadAsync(
                EventKeys.Numbers(index) with { End = EventKeys.Numbered(index, after), Limit = 1, Descending = true }, cancel).ConfigureAwait(false);
            if (before.Entries is [var last])
            {
                return (EventKeys.SectionOf(index, last.Key.Span), before.Revision);
            }
        }

        var first = await store.ReadAsync(EventKeys.Numbers(index) with { Limit = 1 }, cancel).ConfigureAwait(false);
        return (first.Entries is [var entry] ? EventKeys.SectionOf(index, entry.Key.Span) : 0, first.Revision);
    }

    /// <summary>Reads a section of a tag's index and sorts it, because its keys are ordered by persistence id.</summary>
    private async Task<List<(long Position, ReadOnlyMemory<byte> Key)>> ReadSectionAsync(
        byte[] index, long section, long after, long revision, CancellationToken cancel)
    {
        var found = new List<(long Position, ReadOnlyMemory<byte> Key)>();
        var prefix = EventKeys.Numbered(index, section);
        await foreach (var (page, _) in PagesAsync(prefix, EventKeys.After(prefix), revision, cancel).ConfigureAwait(false))
        {
            found.AddRange(page.Where(entry => entry.ModRevision <= revision).Select(Positioned).Where(one => one.Position > after));
        }

        found.Sort(static (one, other) => one.Position.CompareTo(other.Position));
        return found;
    }

    /// <summary>Reads the events that tag index keys refer to. Events that were deleted in the meantime are skipped.</summary>
    private IAsyncEnumerable<StoredEvent> FetchAsync(
        EventFetcher fetcher, byte[] index, List<(long Position, ReadOnlyMemory<byte> Key)> found, CancellationToken cancel)
    {
        found.ForEach(one => EventKeys.SectionOf(index, one.Key.Span));      // throws for a key of another client
        var indexed = IndexedEvent.Of(found, static one => one.Position, one => keys.EventOf(index, one.Key.Span));
        return fetcher.FetchAsync([.. indexed], cancel).Select(static fetched => fetched.Event);
    }
}
