using System.Runtime.CompilerServices;

namespace Kv.Actors.Events;

/// <summary>An entry of the tag index or of the index of all events.</summary>
/// <param name="Key">The event's key.</param>
/// <param name="EndsRevision">See <see cref="StoredEvent.EndsRevision"/>.</param>
internal readonly record struct IndexedEvent(long Position, byte[] Key, bool EndsRevision)
{
    /// <summary>Converts the entries of whole revisions, which are in order.</summary>
    public static IEnumerable<IndexedEvent> Of<T>(List<T> entries, Func<T, long> positionOf, Func<T, byte[]> keyOf)
    {
        for (var i = 0; i < entries.Count; i++)
        {
            var position = positionOf(entries[i]);
            var isLast = i + 1 == entries.Count || EventPosition.RevisionOf(positionOf(entries[i + 1])) > EventPosition.RevisionOf(position);
            yield return new IndexedEvent(position, keyOf(entries[i]), isLast);
        }
    }
}

/// <summary>Reads the events that an index refers to, for one query: many at once if they are small, and few if they are large.</summary>
internal sealed class EventFetcher(RetryingEventStore store, EventKeys keys)
{
    /// <summary>The most events in one read.</summary>
    public const int MaxAtOnce = 512;

    private int _atOnce = 64;

    /// <summary>Returns the events that still exist, each with the revision that created it.</summary>
    public async IAsyncEnumerable<(StoredEvent Event, long Revision)> FetchAsync(IndexedEvent[] indexed, [EnumeratorCancellation] CancellationToken cancel)
    {
        for (var next = 0; next < indexed.Length;)
        {
            var wanted = indexed.Skip(next).Take(_atOnce).Select(static one => one.Key).ToList();
            var found = await store.GetFirstAsync(wanted, cancel).ConfigureAwait(false);
            var average = 1 + (found.Sum(static entry => entry?.Value.Length ?? 0) / found.Length);
            _atOnce = Math.Clamp(IEventStore.ReadBytes / 2 / average, 1, MaxAtOnce);
            foreach (var entry in found)
            {
                var one = indexed[next++];
                if (entry is { } stored)
                {
                    yield return (Decode(one, stored.Value), stored.CreateRevision);
                }
            }
        }
    }

    private StoredEvent Decode(IndexedEvent indexed, ReadOnlyMemory<byte> value)
    {
        var one = new StoredEvent(keys.IdOfEvent(indexed.Key), EventKeys.NumberOf(indexed.Key), indexed.Position, EventRecord.Empty)
        {
            EndsRevision = indexed.EndsRevision,
        };
        try
        {
            return one with { Record = EventRecord.Decode(value, indexed.Key) };
        }
        catch (InvalidDataException damage)
        {
            return one with { Damage = damage };
        }
    }
}
