using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Settings;
using Kv.Actors.State;

namespace Kv.Gateway.Consul;

/// <summary>A state of the store, and what the caller may do there.</summary>
/// <param name="Root">The state.</param>
/// <param name="Access">The caller's rights.</param>
internal sealed record ConsulState(StoreRoot Root, KeyAccess Access)
{
    /// <summary>The keys.</summary>
    public MvccRoot Kv => Root.Kv;
}

/// <summary>A change that was planned by looking at a state.</summary>
/// <typeparam name="T">What the caller gets to know.</typeparam>
/// <param name="Txn">Makes the change if nothing that the plan relied on has changed, which its conditions say. Null if there is nothing to change.</param>
/// <param name="Result">The result.</param>
internal sealed record ConsulChange<T>(TxnRequest? Txn, T Result);

/// <summary>Reads and writes of Consul's API: blocking queries, and changes that are planned at the edge and decided by the log.</summary>
internal sealed class ConsulStore
{
    /// <summary>Plans in a row that name a lease which has ended.</summary>
    private const int MaxEndedLeases = 10;

    private readonly Func<KvNode> _node;
    private readonly ConsulUsers _users;
    private readonly BlockingQueries _queries;
    private readonly CancellationToken _stopping;
    private uint _waits;

    /// <param name="node">The member; there once requests come.</param>
    /// <param name="users">Finds the rights of callers.</param>
    /// <param name="clock">For all waits.</param>
    /// <param name="stopping">Cancelled when the member stops: who waits gets an answer.</param>
    public ConsulStore(Func<KvNode> node, ConsulUsers users, TimeProvider clock, CancellationToken stopping)
    {
        (_node, _users, Clock, _stopping) = (node, users, clock, stopping);
        Feed = new ChangeFeed(node, ConsulKeys.Watched, clock, stopping);
        _queries = new BlockingQueries(Feed);
    }

    /// <summary>The member.</summary>
    public KvNode Node => _node();

    /// <summary>The API's settings.</summary>
    public ConsulSettings Settings => Node.Settings.Consul;

    /// <summary>The time.</summary>
    public TimeProvider Clock { get; }

    /// <summary>Tells of changes.</summary>
    public ChangeFeed Feed { get; }

    /// <summary>Cancelled when the member stops.</summary>
    public CancellationToken Stopping => _stopping;

    /// <summary>Answers a query; one with an index waits until there is a newer one.</summary>
    /// <param name="request">The request.</param>
    /// <param name="ranges">The keys that the answer depends on.</param>
    /// <param name="read">Makes the answer. It depends on the state, and on the request's path and parameters, and on nothing else: all who ask the same get one answer.</param>
    /// <exception cref="ConsulRefusal">The caller may not read, or there is no leader.</exception>
    public async Task<ConsulAnswer> ReadAsync(ConsulRequest request, IReadOnlyList<KeyRange> ranges, Func<ConsulState, ConsulAnswer> read)
    {
        var state = await FindStateAsync(request).ConfigureAwait(false);
        if (request.Index == 0)
        {
            return read(state).Rendered(request) with { Index = BlockingQuery.IndexOf(ranges, state.Root) };
        }

        var query = _queries.Enter(request.Identity, state.Access, ranges);
        try
        {
            return await WaitAsync(request, query, state, read).ConfigureAwait(false);
        }
        finally
        {
            _queries.Leave(query);
        }
    }

    /// <summary>Finds the state that a request is served from.</summary>
    /// <exception cref="ConsulRefusal">The caller may not read, or there is no leader.</exception>
    public async ValueTask<ConsulState> FindStateAsync(ConsulRequest request)
    {
        CheckDatacenter(request);
        var root = request.IsStale && Node.HasCurrentData ? Node.PublishedState.Current : await ConfirmedAsync(request.Http.RequestAborted).ConfigureAwait(false);
        return root.Kv.IsPartial ? throw ConsulRefusal.Of(KvError.TakeoverCopying) : new ConsulState(root, await _users.FindAccessAsync(request, root).ConfigureAwait(false));
    }

    /// <summary>Makes a change: plans it in a state, and again in a newer one for as long as something comes in between.</summary>
    /// <param name="request">The caller; null for the member itself.</param>
    /// <param name="plan">Plans the change. What it refuses is refused only in a state that has every write answered before.</param>
    /// <returns>The plan's result, and the revision of the change, or of the state where there was nothing to change.</returns>
    /// <exception cref="ConsulRefusal">The plan refused, or the store did.</exception>
    public async Task<(T Result, long Revision)> ChangeAsync<T>(ConsulRequest? request, Func<ConsulState, ConsulChange<T>> plan)
    {
        if (request is not null)
        {
            CheckDatacenter(request);
        }

        var (root, isConfirmed, endedLeases) = (Node.PublishedState.Current, false, 0);
        while (true)
        {
            ConsulChange<T>? change = null;
            try
            {
                var access = request is null ? KeyAccess.All : await _users.FindAccessAsync(request, root).ConfigureAwait(false);
                change = plan(new ConsulState(root, access));
            }
            catch (ConsulRefusal) when (!isConfirmed)
            {
                // This member may lag: what is refused in its state may be right.
            }

            if (change?.Txn is { } txn)
            {
                var outcome = await Node.ProposeAsync<TxnResponse>(new InternalRaftRequest { Txn = txn }, CallerIn(root.Auth)).ConfigureAwait(false);
                if (outcome is { Ok: true, Value.Succeeded: true })
                {
                    return (change.Result, outcome.Value.Header.Revision);
                }

                if (!outcome.Ok && !IsOutdated(outcome.Error) && (outcome.Error != KvError.LeaseNotFound || ++endedLeases > MaxEndedLeases))
                {
                    throw ConsulRefusal.Of(outcome.Error);
                }
            }
            else if (change is not null && isConfirmed)
            {
                return (change.Result, root.Kv.CurrentRevision);
            }

            (root, isConfirmed) = (await ConfirmedAsync(request?.Http.RequestAborted ?? _stopping).ConfigureAwait(false), true);
        }
    }

    /// <summary>Replicates a request of the API itself, whose caller's rights were checked.</summary>
    public async Task<Outcome<T>> ProposeAsync<T>(InternalRaftRequest request)
        where T : class
    {
        while (true)
        {
            var outcome = await Node.ProposeAsync<T>(request, CallerIn(Node.PublishedState.Current.Auth)).ConfigureAwait(false);
            if (outcome.Ok || !IsOutdated(outcome.Error))
            {
                return outcome;
            }

            await ConfirmedAsync(_stopping).ConfigureAwait(false);
        }
    }

    /// <summary>Returns a state that has every write answered before.</summary>
    /// <exception cref="ConsulRefusal">There is no leader.</exception>
    public async ValueTask<StoreRoot> ConfirmedAsync(CancellationToken cancel)
    {
        var root = await Node.Reads.LinearizableAsync(cancel).ConfigureAwait(false);
        return root.Ok ? root.Value : throw ConsulRefusal.Of(root.Error);
    }

    /// <summary>
    /// The API writes as root, with the auth revision of the state in which it has checked the caller: when users or permissions change before the write is applied, it is
    /// refused, and the caller is checked again.
    /// </summary>
    private static AuthCaller CallerIn(AuthState auth) => auth.IsEnabled ? new AuthCaller(AuthState.Root, auth.Revision) : AuthCaller.Anonymous;

    private static bool IsOutdated(KvError error) => error is KvError.AuthOldRevision or KvError.UserEmpty;

    private void CheckDatacenter(ConsulRequest request)
    {
        if (request.Datacenter is { } other && other != Settings.Datacenter)
        {
            throw ConsulRefusal.Error("No path to datacenter");
        }
    }

    private async Task<ConsulAnswer> WaitAsync(ConsulRequest request, BlockingQuery query, ConsulState state, Func<ConsulState, ConsulAnswer> read)
    {
        await Feed.WatchingAsync().WaitAsync(request.Http.RequestAborted).ConfigureAwait(false);
        // Spread over a sixteenth of the wait, as in Consul, so that those who came together do not come back together.
        var wait = request.Wait + (request.Wait * (Interlocked.Increment(ref _waits) % 100 / 1600.0));
        var began = Clock.GetTimestamp();
        while (true)
        {
            var changed = query.Changed;
            state = await InAsync(Node.PublishedState.Current).ConfigureAwait(false);
            if (query.IndexIn(state.Root) > request.Index || _stopping.IsCancellationRequested)
            {
                return Answer();
            }

            try
            {
                state = await InAsync(await changed.WaitAsync(Left(), Clock, request.Http.RequestAborted).ConfigureAwait(false)).ConfigureAwait(false);
            }
            catch (TimeoutException)
            {
                state = await InAsync(Node.PublishedState.Current).ConfigureAwait(false);
                return Answer();
            }

            if (query.IndexIn(state.Root) > request.Index)
            {
                return Answer();                               // in the state of the wake-up, which all who were woken have in common
            }
        }

        TimeSpan Left() => wait - Clock.GetElapsedTime(began) is var left && left > TimeSpan.Zero ? left : TimeSpan.Zero;

        ConsulAnswer Answer()
        {
            var index = query.IndexIn(state.Root);
            return ReferenceEquals(state.Access, query.Access)
                ? query.AnswerIn(state.Root, () => read(state).Rendered(request) with { Index = index })
                : read(state).Rendered(request) with { Index = index };
        }

        // Another state, in which the caller may have other rights.
        async ValueTask<ConsulState> InAsync(StoreRoot root) => ReferenceEquals(root, state.Root) ? state
            : new ConsulState(root, ReferenceEquals(root.Auth, state.Root.Auth) ? state.Access : await _users.FindAccessAsync(request, root).ConfigureAwait(false));
    }
}
