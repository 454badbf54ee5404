using Kv.Actors.Model;
using Kv.Persistence.GarbageCollection;

namespace Kv.Actors.Watch;

/// <summary>
/// The events of one revision, as far as the history still holds them. All watchers of any of the events share the batch. For many watchers it is encoded
/// once in each form, unless it is large.
/// </summary>
/// <remarks>
/// Immutable to its readers. It never references a root, so that a stalled stream does not keep old state alive: its builder looks up previous versions before
/// handing it over.
/// </remarks>
public sealed class EventBatch
{
    /// <summary>
    /// The largest encoding that is cached for all watchers. One request's puts are smaller, but the values that it deletes may exceed memory.
    /// </summary>
    private const long MaxEncodedBytes = 4 * 1024 * 1024;

    /// <summary>A cached encoding is a copy of each value. For fewer watchers than this, such as Kubernetes' API servers, each encodes its own.</summary>
    private const int ManyWatchers = 6;

    private static readonly int[] _first = [0];

    private readonly KeyVersion[] _events;
    private readonly EventIndex? _all;                         // null for a single event, as most are
    private EventIndex? _puts;
    private EventIndex? _deletes;
    private KeyVersion?[]? _previous;
    private Encoded? _plain;
    private Encoded? _withPrevious;
    private long _plainBytes;
    private long _withPreviousBytes;
    private int _watchers;

    /// <param name="events">All of one main revision, in order of sub; kept, not copied.</param>
    public EventBatch(KeyVersion[] events)
    {
        ArgumentNullException.ThrowIfNull(events);
        ArgumentOutOfRangeException.ThrowIfZero(events.Length);
        _events = events;
        Revision = events[0].ModRevision;
        _all = events.Length > 1 ? new EventIndex(events) : null;
    }

    /// <summary>The revision of the events.</summary>
    public long Revision { get; }

    /// <summary>Number of events; at least one.</summary>
    public int Count => _events.Length;

    /// <summary>Whether so many watchers get the batch that it pays to encode it once for all.</summary>
    public bool IsShared { get; private set; }

    /// <summary>The keys of several events, ascending.</summary>
    internal ReadOnlySpan<byte[]> Keys => _all!.Keys;

    /// <summary>One event.</summary>
    public KeyVersion this[int index] => _events[index];

    /// <summary>Whether a watcher gets any of the events. O(log n). Only for the builder, before the batch is handed over.</summary>
    /// <param name="spec">The watcher's specification. Its range contains the key of at least one event.</param>
    internal bool Has(WatchSpec spec) => spec.Filters == WatchFilters.None || (_all is null ? spec.Wants(_events[0]) : Find(spec).Length > 0);

    /// <summary>Returns the indexes of the events that a watcher gets, in event order. Nothing is copied if that is also their key order.</summary>
    /// <param name="spec">The watcher's specification, for which <see cref="Has"/> was true.</param>
    internal ReadOnlySpan<int> Select(WatchSpec spec)
    {
        if (_all is null)
        {
            return _first;
        }

        var found = Find(spec);
        if (_all.IsInOrder)
        {
            return found;
        }

        int[] ordered = [.. found];
        Array.Sort(ordered);
        return ordered;
    }

    /// <summary>The key's version before an event; null if there is none, or no watcher asked for it.</summary>
    public KeyVersion? Previous(int index) => _previous?[index];

    /// <summary>Looks up the version before each event. Only for the builder, before the batch is handed over.</summary>
    public void LookUpPrevious(IWatchHistory root)
    {
        ArgumentNullException.ThrowIfNull(root);
        if (_previous is null)
        {
            var previous = LargeArrays.Of<KeyVersion?>(_events.Length);
            for (var i = 0; i < previous.Length; i++)
            {
                previous[i] = _events[i].IsCreate ? null : root.Previous(_events[i]);
            }

            Interlocked.CompareExchange(ref _previous, previous, null);        // a large batch may have several builders, and its size must not change
        }
    }

    /// <summary>Marks the batch as shared by many watchers. Only for the builder, before the batch is handed over.</summary>
    public void Share() => IsShared = true;

    /// <summary>Prepares the batch for one more watcher. Only for the builder, before the batch is handed over.</summary>
    internal void AddWatcher(WatchSpec spec, IWatchHistory root)
    {
        if (++_watchers >= ManyWatchers)
        {
            Share();
        }

        if (spec.PrevKv)
        {
            LookUpPrevious(root);
        }
    }

    /// <summary>Size of all events in a response, tags and lengths included. O(n) the first time.</summary>
    public long Bytes(bool prevKv)
    {
        ref var cached = ref prevKv ? ref _withPreviousBytes : ref _plainBytes;
        if (cached == 0)
        {
            var sum = 0L;
            for (var i = 0; i < _events.Length; i++)
            {
                sum += BytesOf(i, prevKv);
            }

            cached = sum;
        }

        return cached;
    }

    /// <summary>Size of one event in a response, tag and length included.</summary>
    public int BytesOf(int index, bool prevKv) => WatchWire.SizeOfEvent(_events[index], prevKv ? Previous(index) : null);

    /// <summary>Writes one event with tag and length; <paramref name="output"/> holds at least <see cref="BytesOf"/>.</summary>
    /// <returns>Bytes written.</returns>
    internal int Write(Span<byte> output, int index, bool prevKv)
    {
        if (!IsEncodedOnce(prevKv))
        {
            return WatchWire.WriteEvent(output, _events[index], prevKv ? Previous(index) : null);
        }

        var encoded = Encode(prevKv);
        var bytes = encoded.Bytes.AsSpan(encoded.Offsets[index]..encoded.Offsets[index + 1]);
        bytes.CopyTo(output);
        return bytes.Length;
    }

    /// <summary>Writes all events with tags and lengths.</summary>
    /// <returns>Bytes written.</returns>
    internal int WriteAll(Span<byte> output, bool prevKv)
    {
        if (IsEncodedOnce(prevKv))
        {
            var bytes = Encode(prevKv).Bytes;
            bytes.CopyTo(output);
            return bytes.Length;
        }

        var written = 0;
        for (var i = 0; i < _events.Length; i++)
        {
            written += WatchWire.WriteEvent(output[written..], _events[i], prevKv ? Previous(i) : null);
        }

        return written;
    }

    private ReadOnlySpan<int> Find(WatchSpec spec) => spec.Filters switch
    {
        WatchFilters.None => _all!.In(spec.Range),
        WatchFilters.NoPut => (_deletes ??= _all!.Only(_events, deletes: true)).In(spec.Range),
        WatchFilters.NoDelete => (_puts ??= _all!.Only(_events, deletes: false)).In(spec.Range),
        _ => [],
    };

    private bool IsEncodedOnce(bool prevKv) => IsShared && Bytes(prevKv) <= MaxEncodedBytes;

    /// <summary>Encodes all events. Two threads may both do so the first time; either result is valid.</summary>
    private Encoded Encode(bool prevKv)
    {
        ref var slot = ref prevKv ? ref _withPrevious : ref _plain;
        var encoded = Volatile.Read(ref slot);
        if (encoded is null)
        {
            var bytes = new byte[Bytes(prevKv)];
            var offsets = new int[_events.Length + 1];
            for (var i = 0; i < _events.Length; i++)
            {
                offsets[i + 1] = offsets[i] + WatchWire.WriteEvent(bytes.AsSpan(offsets[i]), _events[i], prevKv ? Previous(i) : null);
            }

            encoded = new Encoded(bytes, offsets);
            Volatile.Write(ref slot, encoded);
        }

        return encoded;
    }

    private sealed record Encoded(byte[] Bytes, int[] Offsets);
}

/// <summary>One event of a batch.</summary>
/// <param name="Index">The event's index in the batch.</param>
public readonly record struct EventRef(EventBatch Batch, int Index);

/// <summary>Events for one watcher that are not exactly one batch: a part of a revision, or several revisions.</summary>
/// <param name="Events">In order of revision; at least one.</param>
public sealed record EventRun(EventRef[] Events);
