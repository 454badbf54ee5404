using System.Runtime.InteropServices;
using Kv.Actors.Model;
using Kv.Persistence.GarbageCollection;

namespace Kv.Actors.Watch;

/// <summary>A revision with events for a watcher.</summary>
/// <param name="Cursor">The watcher.</param>
/// <param name="Batch">The revision's events, shared; <see cref="EventBatch.Select"/> says which of them are for it.</param>
public readonly record struct WatchMatch(WatchCursor Cursor, EventBatch Batch);

/// <summary>Matches changes to the synced watchers of all streams, visiting each change once.</summary>
/// <remarks>
/// Not thread-safe; the hub owns it. An unsynced watcher is not in the tree, so changes cost nothing for a client that is behind. A revision is one match for
/// each of its watchers, however many keys it deletes; each stream selects its watchers' events as far as its queue has room. A stream with more matches in one
/// batch than its queue holds is excluded from then on, because a thousand puts of a key with 100,000 watchers would be 100,000,000 matches.
/// </remarks>
/// <param name="limits">Bounds of every stream.</param>
/// <typeparam name="TStream">The type that identifies a stream, by reference.</typeparam>
public sealed class WatchMatcher<TStream>(WatchLimits limits)
    where TStream : class
{
    private readonly IntervalTree<Registration> _tree = new();
    private readonly Dictionary<TStream, Subscriber> _streams = [];
    private readonly List<Registration> _found = [];
    private readonly List<Subscriber> _interested = [];
    private readonly List<Subscriber> _overfull = [];

    /// <summary>Watchers known, synced or not.</summary>
    public int Count { get; private set; }

    /// <summary>Number of synced watchers.</summary>
    public int SyncedCount => _tree.Count;

    /// <summary>Includes these watchers of <paramref name="stream"/> from the next match on, and adds new ones.</summary>
    /// <returns>Whether the stream was unknown until now.</returns>
    public bool Join(TStream stream, IReadOnlyList<WatchCursor> cursors)
    {
        ArgumentNullException.ThrowIfNull(cursors);
        ref var subscriber = ref CollectionsMarshal.GetValueRefOrAddDefault(_streams, stream, out var known);
        subscriber ??= new Subscriber(stream);
        for (var i = 0; i < cursors.Count; i++)
        {
            var cursor = cursors[i];
            if (cursor.HubMark is not Registration registration)
            {
                registration = new Registration(cursor, subscriber);
                cursor.HubMark = registration;
                subscriber.Registrations.Add(registration);
                Count++;
            }

            registration.Entry ??= _tree.Add(cursor.Spec.Range, registration);
        }

        return !known;
    }

    /// <summary>Excludes these watchers until they join again.</summary>
    public void Leave(IReadOnlyList<WatchCursor> cursors)
    {
        ArgumentNullException.ThrowIfNull(cursors);
        for (var i = 0; i < cursors.Count; i++)
        {
            if (cursors[i].HubMark is Registration registration)
            {
                Leave(registration);
            }
        }
    }

    /// <summary>Excludes every watcher, as the history was replaced. The caller tells the streams.</summary>
    public IEnumerable<TStream> LeaveAll()
    {
        foreach (var subscriber in _streams.Values)
        {
            Leave(subscriber);
        }

        return _streams.Keys;
    }

    /// <summary>Removes a watcher; unknown ones are ignored.</summary>
    public void Remove(WatchCursor cursor)
    {
        ArgumentNullException.ThrowIfNull(cursor);
        if (cursor.HubMark is Registration registration)
        {
            Drop(registration);
            registration.Subscriber.Registrations.Remove(registration);
        }
    }

    /// <summary>Removes a stream and all its watchers; unknown ones are ignored.</summary>
    public void RemoveStream(TStream stream)
    {
        if (_streams.Remove(stream, out var subscriber))
        {
            foreach (var registration in subscriber.Registrations)
            {
                Drop(registration);
            }
        }
    }

    /// <summary>Matches changes, whole revisions in ascending order.</summary>
    /// <param name="root">Where previous versions are looked up.</param>
    /// <param name="push">Called once for each stream with matches, in order of revision.</param>
    /// <param name="left">
    /// Called after it for a stream that had too many, with the last revision that was matched for it. All its watchers are excluded until they join again.
    /// </param>
    public void Match(IReadOnlyList<KeyVersion> changes, IWatchHistory root, Action<TStream, WatchMatch[]> push, Action<TStream, long> left)
    {
        ArgumentNullException.ThrowIfNull(changes);
        ArgumentNullException.ThrowIfNull(push);
        ArgumentNullException.ThrowIfNull(left);
        if (SyncedCount == 0)
        {
            return;
        }

        for (var from = 0; from < changes.Count;)
        {
            var to = from + 1;
            while (to < changes.Count && changes[to].ModRevision == changes[from].ModRevision)
            {
                to++;
            }

            if (to == from + 1)
            {
                MatchOne(changes[from], root);
            }
            else
            {
                MatchMany(changes, from, to, root);
            }

            LeaveOverfull(changes[from].ModRevision);
            from = to;
        }

        foreach (var subscriber in _interested)
        {
            var matches = subscriber.Pending.ToArray();
            subscriber.Pending.Clear();
            push(subscriber.Stream, matches);
            if (subscriber.LeftAt is { } revision)
            {
                subscriber.LeftAt = null;
                left(subscriber.Stream, revision);
            }
        }

        _interested.Clear();
    }

    /// <summary>Excludes the streams that have too many matches, now that <paramref name="revision"/> is matched whole.</summary>
    private void LeaveOverfull(long revision)
    {
        foreach (var subscriber in _overfull)
        {
            Leave(subscriber);
            subscriber.LeftAt = revision;
        }

        _overfull.Clear();
    }

    private void Leave(Subscriber subscriber)
    {
        foreach (var registration in subscriber.Registrations)
        {
            Leave(registration);
        }
    }

    private void Leave(Registration registration)
    {
        if (registration.Entry is { } entry)
        {
            _tree.Remove(entry);
            registration.Entry = null;
        }
    }

    private void Drop(Registration registration)
    {
        Leave(registration);
        registration.Cursor.HubMark = null;
        Count--;
    }

    private void MatchOne(KeyVersion change, IWatchHistory root)
    {
        _found.Clear();
        _tree.Stab(change.Key, _found);
        EventBatch? batch = null;
        foreach (var registration in _found)
        {
            if (registration.Wants(change))
            {
                batch ??= new EventBatch([change]);
                Add(registration, batch, root);
            }
        }
    }

    private void MatchMany(IReadOnlyList<KeyVersion> changes, int from, int to, IWatchHistory root)
    {
        var events = LargeArrays.Of<KeyVersion>(to - from);
        for (var i = from; i < to; i++)
        {
            events[i - from] = changes[i];
        }

        var batch = new EventBatch(events);
        _found.Clear();
        _tree.Stab(batch.Keys, _found);
        foreach (var registration in _found)
        {
            var spec = registration.Cursor.Spec;
            if (batch.Revision >= spec.StartRevision && batch.Has(spec))
            {
                Add(registration, batch, root);
            }
        }
    }

    private void Add(Registration registration, EventBatch batch, IWatchHistory root)
    {
        batch.AddWatcher(registration.Cursor.Spec, root);
        var subscriber = registration.Subscriber;
        if (subscriber.Pending.Count == 0)
        {
            _interested.Add(subscriber);
        }

        subscriber.Pending.Add(new WatchMatch(registration.Cursor, batch));
        if (subscriber.Pending.Count == limits.QueueResponses + subscriber.Registrations.Count + 1)
        {
            _overfull.Add(subscriber);                         // once per batch, because matches only grow; its queue would take no more
        }
    }

    private sealed class Subscriber(TStream stream)
    {
        public TStream Stream { get; } = stream;

        public HashSet<Registration> Registrations { get; } = [];

        public List<WatchMatch> Pending { get; } = [];

        /// <summary>The last revision matched for a stream that had too many matches in this batch; null otherwise.</summary>
        public long? LeftAt { get; set; }
    }

    private sealed class Registration(WatchCursor cursor, Subscriber subscriber)
    {
        public WatchCursor Cursor { get; } = cursor;

        public Subscriber Subscriber { get; } = subscriber;

        /// <summary>The watcher's place in the tree; null while it is unsynced.</summary>
        public IntervalTree<Registration>.Entry? Entry { get; set; }

        public bool Wants(KeyVersion change) => change.ModRevision >= Cursor.Spec.StartRevision && Cursor.Spec.Wants(change);
    }
}
