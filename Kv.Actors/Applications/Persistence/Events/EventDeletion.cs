using System.Text;

namespace Kv.Actors.Events;

/// <summary>Deletes events of one persistence id, and keeps those that a registered projection has yet to handle.</summary>
/// <remarks>
/// Such events keep their keys. The id's key hides them from recoveries, and a key under <see cref="EventKeys.HeldBy"/> tells the projection to continue the
/// deletion. That removes them, or passes them to the next projection that needs them.
/// </remarks>
/// <param name="commit">Commits a change that is safe to apply twice.</param>
internal sealed class EventDeletion(RetryingEventStore store, EventKeys keys, string id, Func<EventStoreWrite, Task<(long, bool IsApplied)>> commit)
{
    private const int EventsAtOnce = 100;

    private readonly byte[] _events = keys.EventsOf(id);

    /// <summary>Continues a deletion that has waited for a projection.</summary>
    /// <param name="held">Its key, whose value is the persistence id.</param>
    public static async Task ContinueAsync(RetryingEventStore store, EventKeys keys, EventStoreEntry held, CancellationToken cancel)
    {
        var id = Encoding.UTF8.GetString(held.Value.Span);
        var (found, _) = await store.GetAsync([keys.Id(id)], cancel).ConfigureAwait(false);
        if (found[0] is { } deleted)
        {
            var deletion = new EventDeletion(store, keys, id, change => store.CommitPatientlyAsync(change, cancel));
            await deletion.RemoveAsync(EventFence.DeletedOf(deleted), cancel).ConfigureAwait(false);
        }

        var key = held.Key.ToArray();
        var done = new EventStoreWrite { Conditions = { (key, held.ModRevision) }, Deletes = { (key, null) } };
        await store.CommitPatientlyAsync(done, cancel).ConfigureAwait(false);
    }

    /// <summary>Deletes the events up to a sequence number. The highest number is remembered.</summary>
    public async Task RunAsync(long toSequenceNr, CancellationToken cancel)
    {
        if (await FindLastAsync(EventKeys.Numbers(_events), cancel).ConfigureAwait(false) is not { } highest || toSequenceNr <= 0)
        {
            return;
        }

        var to = Math.Min(toSequenceNr, highest);
        while (to == highest && !await TryMarkAsync(to, new EventStoreWrite(), cancel).ConfigureAwait(false))
        {
            cancel.ThrowIfCancellationRequested();             // another process has deleted events at the same time
        }

        await RemoveAsync(to, cancel).ConfigureAwait(false);
    }

    private async Task RemoveAsync(long to, CancellationToken cancel)
    {
        var query = EventKeys.Numbers(_events) with { End = EventKeys.Next(EventKeys.Numbered(_events, to)), Limit = EventsAtOnce };
        while (await store.ReadAsync(query, cancel).ConfigureAwait(false) is { Entries: [var first, ..] page })
        {
            var projections = await RegisteredProjections.ReadAsync(store, keys, cancel).ConfigureAwait(false);
            var write = new EventStoreWrite { Conditions = { (keys.ProjectionEpoch, projections.Epoch) } };
            var events = await FindTagsAsync(page, cancel).ConfigureAwait(false);
            if (HolderOf(events[0], projections) is not { } holder)
            {
                await RemoveAsync([.. events.TakeWhile(one => HolderOf(one, projections) is null)], write).ConfigureAwait(false);
                query = query with { Limit = Math.Clamp(IEventStore.ReadBytes * 3 / 4 / page.Max(static entry => 1 + entry.Value.Length), 1, EventsAtOnce) };
                continue;
            }

            write.Created.Add((holder.Registration.Key.ToArray(), holder.Registration.CreateRevision));     // it may be removed meanwhile
            write.Puts.Add((keys.Held(holder.Name, first.CreateRevision, id), Encoding.UTF8.GetBytes(id)));
            if (await FindLastAsync(query, cancel).ConfigureAwait(false) is not { } last || await TryMarkAsync(last, write, cancel).ConfigureAwait(false))
            {
                return;
            }
        }
    }

    private async Task<long?> FindLastAsync(EventStoreQuery query, CancellationToken cancel)
    {
        var page = await store.ReadAsync(query with { Limit = 1, Descending = true, KeysOnly = true }, cancel).ConfigureAwait(false);
        return page.Entries is [var last] ? EventKeys.NumberOf(_events, last.Key.Span) : null;
    }

    private static RegisteredProjection? HolderOf(TaggedEvent one, RegisteredProjections projections) =>
        projections.All.Find(projection => projection.Needs(one.Entry.CreateRevision, one.Tags));

    /// <summary>Finds the tags of events. For those that cannot be decoded, it reads the keys of the whole tag index.</summary>
    private async Task<List<TaggedEvent>> FindTagsAsync(IReadOnlyList<EventStoreEntry> page, CancellationToken cancel)
    {
        List<TaggedEvent> events = [.. page.Select(static entry => new TaggedEvent(entry, [], []))];
        var damaged = events.Where(one => !TryDecodeTags(one)).ToLookup(static one => one.Entry.CreateRevision);
        if (damaged.Count == 0)
        {
            return events;
        }

        var index = store.PagesAsync(new EventStoreQuery(keys.TagRoot, EventKeys.After(keys.TagRoot)) { KeysOnly = true }, cancel);
        await foreach (var tagged in index.SelectMany(static found => found.Page).ConfigureAwait(false))
        {
            foreach (var one in damaged[tagged.CreateRevision])
            {
                if (keys.TagIn(tagged.Key.Span, one.Entry.Key.Span) is { } tag)
                {
                    one.Tags.Add(tag);
                    one.IndexKeys.Add(tagged.Key.ToArray());
                }
            }
        }

        return events;
    }

    private bool TryDecodeTags(TaggedEvent one)
    {
        try
        {
            var key = one.Entry.Key.ToArray();
            var record = EventRecord.Decode(one.Entry.Value, key);
            one.Tags.AddRange(record.Tags);
            one.IndexKeys.AddRange(record.Tags.Select(tag => keys.Tagged(keys.TagOf(tag), record.Section, key)));
            return true;
        }
        catch (InvalidDataException)
        {
            return false;
        }
    }

    /// <summary>Removes the oldest events, and records their tags, so that a later rebuild knows that it is incomplete.</summary>
    private async Task RemoveAsync(List<TaggedEvent> events, EventStoreWrite write)
    {
        var tags = new HashSet<string?>(StringComparer.Ordinal) { null };
        write.Deletes.Add((EventKeys.Numbers(_events).From, EventKeys.Next(events[^1].Entry.Key.Span)));
        foreach (var one in events)
        {
            write.Deletes.AddRange(one.IndexKeys.Select(static key => (key, (byte[]?)null)));
            tags.UnionWith(one.Tags);
        }

        write.Puts.AddRange(tags.Select(tag => (keys.DeletedTag(tag), ReadOnlyMemory<byte>.Empty)));
        try
        {
            await commit(write).ConfigureAwait(false);
        }
        catch (EventStoreException refused) when (refused.Failure is EventStoreFailure.Refused or EventStoreFailure.TooLarge)
        {
            write.Puts.Clear();                                // a full store accepts only deletes, and needs them
            await commit(write).ConfigureAwait(false);
        }
    }

    /// <summary>Commits a write together with the highest deleted sequence number. A higher number from another deletion is kept.</summary>
    /// <returns>False if a condition was not true.</returns>
    private async Task<bool> TryMarkAsync(long to, EventStoreWrite write, CancellationToken cancel)
    {
        var key = keys.Id(id);
        var (found, _) = await store.GetAsync([key], cancel).ConfigureAwait(false);
        if (found[0] is not { } known || EventFence.DeletedOf(known) < to)
        {
            write.Conditions.Add((key, found[0]?.ModRevision ?? 0));
            write.Puts.Add((key, EventFence.DeletedValue(to)));
        }

        return write.Puts.Count == 0 || (await commit(write).ConfigureAwait(false)).IsApplied;
    }

    private sealed record TaggedEvent(EventStoreEntry Entry, List<string> Tags, List<byte[]> IndexKeys);
}
