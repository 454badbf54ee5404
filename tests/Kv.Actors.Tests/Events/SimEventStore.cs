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
    private readonly List<Action> _waiting = [];
    private readonly List<(long Revision, List<EventStoreEntry> Puts)> _history = [];
    private readonly FakeTimeProvider _clock = new();

    /// <summary>The newest revision.</summary>
    public long Revision { get; private set; } = 1;

    /// <summary>The seed's numbers.</summary>
    public Prng Random { get; } = new((ulong)seed);

    /// <summary>Whether conditions are checked. A store that ignores them must make the test fail.</summary>
    public bool HonoursConditions { get; init; } = true;

    /// <summary>Whether faults go on.</summary>
    public bool HasFaults { get; set; } = true;

    public TimeProvider Clock => _clock;

    public EventStoreLimits Limits { get; } = new(1 << 20, 128);

    /// <summary>Advances one pending call; returns false if there is none.</summary>
    public bool Step()
    {
        if (_waiting.Count == 0)
        {
            return false;
        }

        var at = Random.NextInt(_waiting.Count);
        var next = _waiting[at];
        _waiting.RemoveAt(at);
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

        var answer = new TaskCompletionSource<EventStoreCommit>();
        _waiting.Add(() =>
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
                    _waiting.Add(() => Apply(writes));         // some time after the caller has gone on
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
        var range = new KeyRange(query.From, query.End);
        var found = _keys.Where(one => range.Contains(one.Key)).Select(static one => EntryOf(one.Key, one.Value)).ToList();
        if (query.Descending)
        {
            found.Reverse();
        }

        var limit = query.Limit == 0 ? int.MaxValue : query.Limit;
        return new EventStorePage([.. found.Take(limit)], found.Count > limit, Revision);
    });

    public Task<(EventStoreEntry?[] Entries, long Revision)> GetAsync(IReadOnlyList<byte[]> keys, CancellationToken cancel) =>
        Later(() => (keys.Select(key => _keys.TryGetValue(key, out var found) ? EntryOf(key, found) : (EventStoreEntry?)null).ToArray(), Revision));

    public async IAsyncEnumerable<EventStoreChanges> ChangesAsync(byte[] prefix, long from, [EnumeratorCancellation] CancellationToken cancel)
    {
        for (var (at, range) = (0, KeyRange.Prefix(prefix)); !cancel.IsCancellationRequested;)
        {
            if (at < _history.Count)
            {
                var (revision, puts) = _history[at++];
                if (revision >= from)
                {
                    yield return new EventStoreChanges(revision, [.. puts.Where(put => range.Contains(put.Key.Span))], IsReset: false);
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

    public Task PauseAsync(TimeSpan span, CancellationToken cancel) => Later(static () => true);

    private static EventStoreEntry EntryOf(byte[] key, (ReadOnlyMemory<byte> Value, long Mod, long Create) found) =>
        new(key, found.Value, found.Mod, found.Mod == found.Create);

    private Task<T> Later<T>(Func<T> read)
    {
        var answer = new TaskCompletionSource<T>();
        _waiting.Add(() => answer.SetResult(read()));
        return answer.Task;
    }

    private EventStoreCommit Apply(IReadOnlyList<EventStoreWrite> writes)
    {
        var made = writes.Select(write =>
            !HonoursConditions || write.Conditions.TrueForAll(one => (_keys.TryGetValue(one.Key, out var found) ? found.Mod : 0) == one.ModRevision)).ToArray();
        var revision = Revision + 1;
        var puts = new List<EventStoreEntry>();
        foreach (var write in writes.Where((_, i) => made[i]))
        {
            foreach (var (first, end) in write.Deletes)
            {
                var range = new KeyRange(first, end);
                _keys.Keys.Where(key => range.Contains(key)).ToList().ForEach(key => _keys.Remove(key));
            }

            foreach (var (key, value) in write.Puts)
            {
                var entry = (value, revision, _keys.TryGetValue(key, out var before) ? before.Create : revision);
                _keys[key] = entry;
                puts.Add(EntryOf(key, entry));
            }

            Revision = revision;
        }

        if (Revision == revision)
        {
            _history.Add((revision, puts));
        }

        return new EventStoreCommit(Revision, made);
    }
}
