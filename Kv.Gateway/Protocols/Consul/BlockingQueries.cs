using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.State;

namespace Kv.Gateway.Consul;

/// <summary>The queries that wait for a change. All who ask the same share one: a change wakes it once, and its answer is made once.</summary>
/// <param name="feed">Tells of changes.</param>
internal sealed class BlockingQueries(ChangeFeed feed)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<(string Identity, KeyAccess Access), BlockingQuery> _queries = [];

    /// <summary>Number of different queries that wait.</summary>
    public int Count
    {
        get
        {
            lock (_gate)
            {
                return _queries.Count;
            }
        }
    }

    /// <summary>Joins those who ask the same.</summary>
    /// <param name="identity">What is asked for.</param>
    /// <param name="access">Whose rights decide what is in the answer.</param>
    /// <param name="ranges">The keys that it depends on. They may differ for the same question, as those of a service's nodes do when it moves.</param>
    public BlockingQuery Enter(string identity, KeyAccess access, IReadOnlyList<KeyRange> ranges)
    {
        identity += Convert.ToHexString([.. ranges.SelectMany(static range => range.Key)]);
        lock (_gate)
        {
            if (!_queries.TryGetValue((identity, access), out var query))
            {
                _queries[(identity, access)] = query = new BlockingQuery(identity, access, ranges);
                query.Listener = feed.Listen(ranges, query.Wake);
            }

            query.Callers++;
            return query;
        }
    }

    /// <summary>Leaves them; the last one ends the query.</summary>
    public void Leave(BlockingQuery query)
    {
        lock (_gate)
        {
            if (--query.Callers == 0)
            {
                _queries.Remove((query.Identity, query.Access));
                query.Listener!.Dispose();
            }
        }
    }
}

/// <summary>A query that waits, with all its callers.</summary>
/// <param name="identity">What is asked for.</param>
/// <param name="access">Whose rights count.</param>
/// <param name="ranges">The keys that it depends on.</param>
internal sealed class BlockingQuery(string identity, KeyAccess access, IReadOnlyList<KeyRange> ranges)
{
    private readonly Lock _gate = new();
    private TaskCompletionSource<StoreRoot> _changed = NextChange();
    private ulong _indexedAt;
    private long _index;
    private ulong _answeredAt;
    private ConsulAnswer? _answer;

    public string Identity => identity;

    public KeyAccess Access => access;

    /// <summary>Those who wait. Guarded by <see cref="BlockingQueries"/>, as is the listener.</summary>
    public int Callers { get; set; }

    public IDisposable? Listener { get; set; }

    /// <summary>Completes at the next change, with a state that has it. To be taken before the state is read: no change is missed then.</summary>
    public Task<StoreRoot> Changed => Volatile.Read(ref _changed).Task;

    /// <summary>Wakes all callers.</summary>
    public void Wake(StoreRoot root, KeyVersion? change) => Interlocked.Exchange(ref _changed, NextChange()).TrySetResult(root);

    /// <summary>The query's index in a state; found once for each state.</summary>
    public long IndexIn(StoreRoot root)
    {
        lock (_gate)
        {
            if (_indexedAt != root.AppliedIndex)
            {
                (_indexedAt, _index) = (root.AppliedIndex, IndexOf(ranges, root));
            }

            return _index;
        }
    }

    /// <summary>The query's answer in a state; made once for each state.</summary>
    public ConsulAnswer AnswerIn(StoreRoot root, Func<ConsulAnswer> answer)
    {
        lock (_gate)
        {
            if (_answer is null || _answeredAt != root.AppliedIndex)
            {
                (_answeredAt, _answer) = (root.AppliedIndex, answer());
            }

            return _answer;
        }
    }

    /// <summary>The index of what lies under some ranges: the revision of the newest change, deletions included.</summary>
    /// <remarks>
    /// A compaction removes deletions. So nothing that a list depends on is older than the last one: whoever waits for a list with an older index gets an answer at
    /// once, and with it an index to go on from. A key that exists needs no such care.
    /// </remarks>
    public static long IndexOf(IReadOnlyList<KeyRange> ranges, StoreRoot root)
    {
        var index = 1L;                                        // as in Consul: with 0 a client would not wait
        foreach (var range in ranges)
        {
            index = Math.Max(index, range.IsSingle && root.Kv.Get(range.Key) is { } found ? found.ModRevision : Math.Max(root.Kv.CompactRevision, root.Kv.NewestChange(range)));
        }

        return index;
    }

    private static TaskCompletionSource<StoreRoot> NextChange() => new(TaskCreationOptions.RunContinuationsAsynchronously);
}
