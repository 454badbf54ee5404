using System.Runtime.CompilerServices;
using Kv.Actors.Events;
using Kv.Actors.Model;
using Microsoft.Extensions.Time.Testing;

namespace Kv.Actors.Tests.Events;

/// <summary>
/// An in-memory store for several processes on one thread. It responds in a seeded random order, loses responses, and applies some writes long after
/// their callers gave up.
/// </summary>
internal sealed class SimEventStore(int seed, double faults) : IEventStore
{
    private readonly SortedDictionary<byte[], (ReadOnlyMemory<byte> Value, long Mod, long Create)> _keys = new(
        Comparer<byte[]>.Create(static (a, b) => a.AsSpan().SequenceCompareTo(b)));
    private readonly SortedSet<byte[]> _order = new(Comparer<byte[]>.Create(static (a, b) => a.AsSpan().SequenceCompareTo(b)));
    private readonly List<Action> _own = [];
    private readonly List<(long Revision, List<EventStoreEntry> Puts)> _history = [];
    private readonly FakeTimeProvider _clock = new();
    private SkippedRevisions _skipped = SkippedRevisions.None;
    private long _compacted;

    /// <summary>The newest revision.</summary>
    public long Revision { get; private set; } = 1;

    /// <summary>The seed's numbers.</summary>
    public Prng Random { get; } = new((ulong)seed);

    /// <summary>Whether conditions are checked. A store that ignores them must make the test fail.</summary>
    public bool HonoursConditions { get; init; } = true;

    /// <summary>Whether faults go on.</summary>
    public bool HasFaults { get; set; } = true;

    /// <summary>The end of an outage. Until then calls fail, and a pause advances the clock by its length.</summary>
    public DateTimeOffset DownUntil { get; set; }

    /// <summary>Number of keys that reads have returned or looked up.</summary>
    public long KeysRead { get; private set; }

    /// <summary>Another store whose steps also advance this store's calls.</summary>
    public SimEventStore? Steps { get; init; }

    public object Connection => this;

    public TimeProvider Clock => _clock;

    public EventStoreLimits Limits { get; } = new(1 << 20, 128);

    private List<Action> Waiting => Steps?._own ?? _own;

    private bool IsDown => _clock.GetUtcNow() < DownUntil;

    /// <summary>Drops the history before the newest revision.</summary>
    public void Compact() => _compacted = Revision;

    /// <summary>Takes a backup.</summary>
    /// <returns>Restores it. With true, the revision is raised and the history compacted; with false, revisions are used again.</returns>
    public Action<bool> Backup()
    {
        var (keys, revision) = (_keys.ToList(), Revision);
        return isBumped =>
        {
            _keys.Clear();
            _order.Clear();
            keys.ForEach(key => _keys.Add(key.Key, key.Value));
            _order.UnionWith(_keys.Keys);
            _history.RemoveAll(change => change.Revision > revision);
            Revision = isBumped ? Revision + 100 : revision;
            while (_history.Count + 1 < Revision)
            {
                _history.Add((_history.Count + 2, []));
            }

            _compacted = isBumped ? Revision : _compacted;
            _skipped = isBumped ? _skipped.With(new RevisionJump(revision, Revision), 0) : _skipped;
        };
    }

    public Task<bool> IsSkippedAsync(byte[] key, long revision, CancellationToken cancel) => Task.FromResult(_skipped.Contains(revision));

    public Task<bool> IsOutOfSpaceAsync(CancellationToken cancel) => Task.FromResult(false);

    /// <summary>Runs a call to its end without a synchronization context, so that every continuation stays on this thread.</summary>
    public T Run<T>(Func<Task<T>> begin)
    {
        var context = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            var task = begin();
            for (var steps = 0; !task.IsCompleted; steps++)
            {
                Xunit.Assert.True(steps < 1_000_000 && Step(), "the call does not end");
            }

            return task.GetAwaiter().GetResult();
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }

    /// <summary>Advances one pending call; returns false if there is none.</summary>
    public bool Step()
    {
        if (Waiting.Count == 0)
        {
            return false;
        }

        var at = Random.NextInt(Waiting.Count);
        var next = Waiting[at];
        Waiting.RemoveAt(at);
        _clock.Advance(TimeSpan.FromMilliseconds(1));
        next();
        return true;
    }

    public Task<EventStoreCommit> CommitAsync(IReadOnlyList<EventStoreWrite> writes)
    {
        if (writes.SelectMany(static write => write.Puts).Select(static put => Convert.ToHexString(put.Key))
            .GroupBy(static key => key).Any(static key => key.Count() > 1))
        {
            return Task.FromException<EventStoreCommit>(new EventStoreException(EventStoreFailure.Refused, "duplicate key given in txn request"));
        }

        if (IsDown)
        {
            return Task.FromException<EventStoreCommit>(new EventStoreException(EventStoreFailure.NotDone, "the store is down"));
        }

        var answer = new TaskCompletionSource<EventStoreCommit>();
        Waiting.Add(() =>
        {
            switch (HasFaults && Random.NextInt(1000) < faults * 1000 ? Random.NextInt(4) : -1)
            {
                case 0:
                    answer.SetException(new EventStoreException(EventStoreFailure.NotDone, "no leader"));
                    break;
                case 1:
                    answer.SetException(new EventStoreException(EventStoreFailure.Unknown, "lost on its way"));
                    break;
                case 2:
                    Apply(writes);
                    answer.SetException(new EventStoreException(EventStoreFailure.Unknown, "the answer was lost"));
                    break;
                case 3:
                    Waiting.Add(() => Apply(writes));         // some time after the caller has gone on
                    answer.SetException(new EventStoreException(EventStoreFailure.Unknown, "it takes its time"));
                    break;
                default:
                    answer.SetResult(Apply(writes));
                    break;
            }
        });
        return answer.Task;
    }

    public Task<EventStorePage> ReadAsync(EventStoreQuery query, CancellationToken cancel) => Later(() =>
    {
        var (range, limit) = (Between(query.From, query.End, query.Descending), query.Limit == 0 ? int.MaxValue - 1 : query.Limit);
        var found = range.Take(limit + 1).Select(key => EntryOf(key, _keys[key])).ToList();
        KeysRead += Math.Min(found.Count, limit);
        return new EventStorePage([.. found.Take(limit)], found.Count > limit, Revision);
    });

    public Task<(EventStoreEntry?[] Entries, long Revision)> GetAsync(IReadOnlyList<byte[]> keys, CancellationToken cancel, bool keysOnly = false) =>
        Later(() =>
        {
            KeysRead += keys.Count;
            return (keys.Select(key => _keys.TryGetValue(key, out var found) ? EntryOf(key, found) : (EventStoreEntry?)null).ToArray(), Revision);
        });

    public async IAsyncEnumerable<EventStoreChanges> ChangesAsync(byte[] prefix, long from, [EnumeratorCancellation] CancellationToken cancel)
    {
        for (var range = KeyRange.Prefix(prefix); !cancel.IsCancellationRequested;)
        {
            from = Math.Max(from, 2);                          // the revision of the first change
            if (from < _compacted)
            {
                from = Revision + 1;
                yield return new EventStoreChanges(Revision, [], IsReset: true);
            }
            else if (from <= Revision)
            {
                var (revision, puts) = _history[(int)from++ - 2];
                if (puts.FindAll(put => range.Contains(put.Key.Span)) is [_, ..] found)
                {
                    yield return new EventStoreChanges(revision, found, IsReset: false);
                }
            }
            else
            {
                await PauseAsync(default, cancel);
            }
        }
    }

    /// <summary>Continuations run at once: all is on one thread.</summary>
    public TaskCompletionSource<T> Promise<T>() => new();

    public Task PauseAsync(TimeSpan span, CancellationToken cancel)
    {
        if (!IsDown)
        {
            return Later(static () => true);
        }

        _clock.Advance(span);
        return Task.CompletedTask;
    }

    private static EventStoreEntry EntryOf(byte[] key, (ReadOnlyMemory<byte> Value, long Mod, long Create) found) =>
        new(key, found.Value, found.Mod, found.Create);

    private IEnumerable<byte[]> Between(byte[] from, byte[] end, bool isDescending = false) => from.AsSpan().SequenceCompareTo(end) >= 0
        ? []
        : (isDescending ? _order.GetViewBetween(from, end).Reverse() : _order.GetViewBetween(from, end)).Where(key => !key.AsSpan().SequenceEqual(end));

    private Task<T> Later<T>(Func<T> read)
    {
        if (IsDown)
        {
            return Task.FromException<T>(new EventStoreException(EventStoreFailure.NotDone, "the store is down"));
        }

        var answer = new TaskCompletionSource<T>();
        Waiting.Add(() => answer.SetResult(read()));
        return answer.Task;
    }

    /// <summary>Commits writes at once.</summary>
    public EventStoreCommit Apply(IReadOnlyList<EventStoreWrite> writes)
    {
        var made = writes.Select(write => !HonoursConditions
            || (write.Conditions.TrueForAll(one => (_keys.TryGetValue(one.Key, out var found) ? found.Mod : 0) == one.ModRevision)
                && write.Values.TrueForAll(one => _keys.TryGetValue(one.Key, out var found) && found.Value.Span.SequenceEqual(one.Value.Span))
                && write.Created.TrueForAll(one => (_keys.TryGetValue(one.Key, out var found) ? found.Create : 0) == one.CreateRevision)
                && (write.MustBeEmpty is not var (from, end) || !Between(from, end).Any()))).ToArray();
        var revision = Revision + 1;
        var puts = new List<EventStoreEntry>();
        foreach (var write in writes.Where((_, i) => made[i]))
        {
            foreach (var (first, end) in write.Deletes)
            {
                foreach (var key in Between(first, end ?? EventKeys.Next(first)).ToList())
                {
                    _keys.Remove(key);
                    _order.Remove(key);
                }
            }

            foreach (var (key, value) in write.Puts)
            {
                var entry = (value, revision, _keys.TryGetValue(key, out var before) ? before.Create : revision);
                _keys[key] = entry;
                _order.Add(key);
                puts.Add(EntryOf(key, entry));
            }

            Revision = write.Puts.Count + write.Deletes.Count > 0 ? revision : Revision;
        }

        if (Revision == revision)
        {
            _history.Add((revision, puts));
        }

        return new EventStoreCommit(Revision, made);
    }
}
