using Kv.Actors.Adapters.Shared;
using Kv.Actors.Model;
using Kv.Actors.State;

namespace Kv.Actors.Adapters.Consul.Common;

/// <summary>Runs blocking queries. Identical queries form a group, which is woken once per change and builds its response once. Thread-safe.</summary>
internal sealed class BlockingQueries<TResponse>(StoreClient store, ChangeFeed feed)
    where TResponse : class
{
    private readonly Lock _gate = new();
    private readonly Dictionary<(string Identity, string User), Group> _groups = [];
    private uint _started;

    /// <summary>Waits until the query's index has grown, its time is up or the member stops, and returns the response.</summary>
    /// <param name="caller">Is authenticated again if users or roles change during the wait.</param>
    /// <param name="view">The state in which the caller was authenticated.</param>
    /// <exception cref="OperationCanceledException">The caller has gone.</exception>
    public async Task<AdapterResult<TResponse>> RunAsync(IStoreCaller caller, StoreView view, BlockingQuery<TResponse> query)
    {
        // A restore has undone the change that the client saw last. Clients start again when an index decreases.
        if (query.Index < view.Root.ContinuedAt && query.IndexIn(view) is var index && index < query.Index)
        {
            return query.Respond(view, index);
        }

        // The ranges of one query can change, for example when a service moves to another node.
        var key = (query.Identity + Convert.ToHexString([.. query.Ranges.SelectMany(static range => range.Key)]), view.User);
        var group = Join(key, query.Ranges);
        try
        {
            var last = await WaitAsync(caller, view, query, group).ConfigureAwait(false);
            if (!last.Ok)
            {
                return last.Error;
            }

            return group.ResponseIn(last.Value, group.IndexIn(last.Value, query), query.Respond);
        }
        finally
        {
            Leave(key, group);
        }
    }

    /// <summary>Moves a view to another state, in which the caller may have other permissions.</summary>
    private static ValueTask<AdapterResult<StoreView>> AdvanceAsync(IStoreCaller caller, StoreView view, StoreRoot root) =>
        ReferenceEquals(root.Auth, view.Root.Auth) && !root.Kv.IsReleased
            ? ValueTask.FromResult<AdapterResult<StoreView>>(view with { Root = root })
            : StoreClient.AuthorizeAsync(caller, root);

    /// <summary>Returns the state to respond from.</summary>
    private async Task<AdapterResult<StoreView>> WaitAsync(IStoreCaller caller, StoreView view, BlockingQuery<TResponse> query, Group group)
    {
        await feed.WatchingAsync().WaitAsync(caller.Aborted).ConfigureAwait(false);

        // As in Consul, up to a sixteenth is added, so that queries that arrived together do not time out together.
        var wait = query.Wait + (query.Wait * (Interlocked.Increment(ref _started) % 100 / 1600.0));
        var began = store.Clock.GetTimestamp();
        while (true)
        {
            var changed = group.Changed;
            var current = await AdvanceAsync(caller, view, store.LocalState).ConfigureAwait(false);
            if (!current.Ok || group.IndexIn(current.Value, query) > query.Index || store.Stopping.IsCancellationRequested)
            {
                return current;
            }

            StoreRoot root;
            try
            {
                var left = wait - store.Clock.GetElapsedTime(began);
                root = await changed.WaitAsync(left > TimeSpan.Zero ? left : TimeSpan.Zero, store.Clock, caller.Aborted).ConfigureAwait(false);
            }
            catch (TimeoutException)
            {
                return await AdvanceAsync(caller, current.Value, store.LocalState).ConfigureAwait(false);
            }

            // The whole group gets the same state from the wake-up, so it can share one response.
            var woken = await AdvanceAsync(caller, current.Value, root).ConfigureAwait(false);
            if (!woken.Ok || group.IndexIn(woken.Value, query) > query.Index)
            {
                return woken;
            }

            view = woken.Value;
        }
    }

    private Group Join((string, string) key, IReadOnlyList<KeyRange> ranges)
    {
        lock (_gate)
        {
            if (!_groups.TryGetValue(key, out var group))
            {
                _groups[key] = group = new Group(store);
                group.Listener = feed.Listen(ranges, (root, _) => group.Wake(root));
            }

            group.Callers++;
            return group;
        }
    }

    private void Leave((string, string) key, Group group)
    {
        lock (_gate)
        {
            if (--group.Callers == 0)
            {
                _groups.Remove(key);
                group.Listener!.Dispose();
            }
        }
    }

    /// <summary>The identical queries of one user. It caches the index and the response of one state.</summary>
    private sealed class Group(StoreClient store)
    {
        private readonly Lock _gate = new();
        private TaskCompletionSource<StoreRoot> _changed = store.Promise<StoreRoot>();
        private (ulong AppliedIndex, long Value) _index;
        private (ulong AppliedIndex, TResponse? Value) _response;

        /// <summary>The number of waiting queries. The outer lock guards it, and <see cref="Listener"/>.</summary>
        public int Callers { get; set; }

        public IDisposable? Listener { get; set; }

        /// <summary>Completes at the next change, with a state that contains it. Get it before reading the state, so that no change is missed.</summary>
        public Task<StoreRoot> Changed => Volatile.Read(ref _changed).Task;

        public void Wake(StoreRoot root) => Interlocked.Exchange(ref _changed, store.Promise<StoreRoot>()).TrySetResult(root);

        public long IndexIn(StoreView view, BlockingQuery<TResponse> query)
        {
            lock (_gate)
            {
                if (_index.AppliedIndex != view.Root.AppliedIndex)
                {
                    _index = (view.Root.AppliedIndex, query.IndexIn(view));
                }

                return _index.Value;
            }
        }

        public TResponse ResponseIn(StoreView view, long index, Func<StoreView, long, TResponse> respond)
        {
            lock (_gate)
            {
                if (_response.Value is not { } response || _response.AppliedIndex != view.Root.AppliedIndex)
                {
                    response = respond(view, index);
                    _response = (view.Root.AppliedIndex, response);
                }

                return response;
            }
        }
    }
}
