using Kv.Actors.Admission;
using Kv.Actors.Auth;
using Kv.Actors.Lease;
using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Replication;
using Kv.Actors.Requests;
using Kv.Actors.State;
using Kv.Actors.Tenants;
using Kv.Actors.Watch;
using Kv.Persistence.Threading;

namespace Kv.Actors.Adapters.Shared;

/// <summary>The in-process client that protocol adapters use for reads, conditional writes, leases and watches. Thread-safe.</summary>
/// <remarks>
/// An adapter checks its caller's permissions itself and writes as root, because one key of a protocol may be several keys of the store. Each write
/// carries the auth revision of the state in which the permissions were checked. If users or roles change before the write is applied, the store
/// rejects it and the caller is checked again.
/// </remarks>
/// <param name="node">Returns the member. It is not called before the first request, so the client can be created before the member starts.</param>
/// <param name="clock">The clock for all waits and timestamps.</param>
/// <param name="stopping">Cancelled when the protocol stops serving.</param>
internal sealed class StoreClient(Func<KvNode> node, TimeProvider clock, CancellationToken stopping)
{
    private static readonly CallReader _callers = new(static call => ((IStoreCaller)call).Origin, static call => ((IStoreCaller)call).Aborted)
    {
        TimeOf = static call => ((IStoreCaller)call).Time,
        TryDisposeAfterResponse = static (call, held) => ((IStoreCaller)call).TryDisposeAfterResponse(held),
    };

    /// <summary>The member.</summary>
    public KvNode Node => node();

    /// <summary>The clock for all waits and timestamps.</summary>
    public TimeProvider Clock => clock;

    /// <summary>Runs work outside actors, so that a simulation controls it.</summary>
    public BackgroundExecutor Executor => Node.Executor;

    /// <summary>Cancelled when the protocol stops serving.</summary>
    public CancellationToken Stopping => stopping;

    /// <summary>The caller for background work, which has all permissions.</summary>
    public IStoreCaller Member { get; } = new UnrestrictedCaller(stopping);

    /// <summary>Admits requests. Adapters pass their reads and the entries of modules to it; the writes of this class pass it already.</summary>
    public RequestGate Gate => Node.Gate;

    /// <summary>The tenants' clients and history.</summary>
    public TenantFeature Tenants => Node.Tenants;

    /// <summary>The newest state that this member has applied. It may be stale.</summary>
    public StoreRoot LocalState => Node.PublishedState.Current;

    /// <summary>Authenticates a caller in a state. A partial state is refused.</summary>
    public static async ValueTask<AdapterResult<StoreView>> AuthorizeAsync(IStoreCaller caller, StoreRoot root)
    {
        if (root.Kv.IsPartial)
        {
            return root.Kv.PartialError;
        }

        var access = await caller.FindAccessAsync(root).ConfigureAwait(false);
        return access.Ok ? new StoreView(root, access.Value) { User = caller.User, Address = caller.Address } : access.Error;
    }

    /// <summary>Whether a write failed because users or roles changed after its caller was checked.</summary>
    public static bool HasAuthChanged(KvError error) => error is KvError.AuthOldRevision or KvError.UserEmpty;

    /// <summary>Describes an authenticated caller to the gate.</summary>
    public Requester RequesterOf(IStoreCaller caller, RequesterKind kind = RequesterKind.AdapterClient) =>
        caller == Member ? Requester.Member : new Requester(kind, caller.User, caller, _callers);

    /// <summary>Returns the state for a read request, with the caller's permissions.</summary>
    /// <param name="caller">The sender of the request.</param>
    /// <param name="allowsStale">Whether the local state is good enough. The read is linearizable anyway while the member lacks the cluster's data.</param>
    /// <exception cref="OperationCanceledException">The caller has gone.</exception>
    public async ValueTask<AdapterResult<StoreView>> ReadAsync(IStoreCaller caller, bool allowsStale = false)
    {
        var root = allowsStale && Node.HasCurrentData ? LocalState : await ReadLinearizableAsync(caller.Aborted).ConfigureAwait(false);
        return root.Ok ? await AuthorizeAsync(caller, root.Value).ConfigureAwait(false) : root.Error;
    }

    /// <summary>Returns a state that contains every write acknowledged before this call.</summary>
    /// <exception cref="OperationCanceledException"><paramref name="cancel"/> was cancelled.</exception>
    public async ValueTask<AdapterResult<StoreRoot>> ReadLinearizableAsync(CancellationToken cancel)
    {
        var root = await Node.Reads.LinearizableAsync(cancel).ConfigureAwait(false);
        return root.Ok ? root.Value : root.Error;
    }

    /// <summary>Plans a write and commits it, and repeats both after a conflict.</summary>
    /// <remarks>Use <see cref="ConditionalWrite"/> directly if the plan has a result, or needs asynchronous steps.</remarks>
    /// <param name="caller">The sender of the request.</param>
    /// <param name="plan">May be called several times.</param>
    /// <returns>Null, or the error of the plan or of the store.</returns>
    public async Task<AdapterError?> WriteAsync(IStoreCaller caller, Func<StoreView, WritePlan> plan, RequesterKind kind = RequesterKind.AdapterClient)
    {
        var write = new ConditionalWrite(this, caller) { Kind = kind };
        while (true)
        {
            var view = await write.ReadAsync().ConfigureAwait(false);
            if (!view.Ok)
            {
                return view.Error;
            }

            var commit = await write.CommitAsync(plan(view.Value)).ConfigureAwait(false);
            if (!commit.MustRetry)
            {
                return commit.Error;
            }
        }
    }

    /// <summary>Replicates a request as root. The adapter must have checked its caller's permissions.</summary>
    public async Task<Outcome<T>> ProposeAsync<T>(InternalRaftRequest request, Requester requester)
        where T : class
    {
        while (true)
        {
            var outcome = await ProposeOnceAsync<T>(request, LocalState.Auth, requester).ConfigureAwait(false);
            if (!HasAuthChanged(outcome.Error))
            {
                return outcome;
            }

            if (await Node.Reads.LinearizableAsync(stopping).ConfigureAwait(false) is { Ok: false } failed)
            {
                return failed.Error;
            }
        }
    }

    /// <summary>Replicates a request as root, on condition that users and roles are still those of <paramref name="auth"/>.</summary>
    public Task<Outcome<T>> ProposeOnceAsync<T>(InternalRaftRequest request, AuthState auth, Requester requester)
        where T : class
    {
        var root = auth.IsEnabled ? new AuthCaller(AuthState.Root, auth.Revision) : AuthCaller.Anonymous;
        return Node.WriteAsync<T>(new Write(request, requester, root));
    }

    /// <summary>Counts a client's renewal for its tenant. It never waits.</summary>
    public void CountRenewal(StoreView view) => Gate.PassRenewal(view.Root, view.User);

    /// <summary>Returns an unused lease id.</summary>
    public LeaseId NextLeaseId() => Node.Leases.NextId();

    /// <summary>Grants a lease. The TTL is rounded up to whole seconds.</summary>
    public async Task<AdapterResult<LeaseId>> GrantLeaseAsync(TimeSpan ttl, Requester requester)
    {
        var lease = NextLeaseId();
        return await GrantLeaseAsync(lease, (long)Math.Ceiling(ttl.TotalSeconds), requester).ConfigureAwait(false) is { } error ? error : lease;
    }

    /// <summary>Grants a lease with an id from <see cref="NextLeaseId"/>, for at least one second.</summary>
    public async Task<AdapterError?> GrantLeaseAsync(LeaseId lease, long ttlSeconds, Requester requester)
    {
        var request = new InternalRaftRequest { LeaseGrant = new LeaseGrantRequest { ID = lease.Value, TTL = Math.Max(1, ttlSeconds) } };
        return StoreError.Of((await ProposeAsync<LeaseGrantResponse>(request, requester).ConfigureAwait(false)).Error);
    }

    /// <summary>Renews a lease without writing to the log.</summary>
    /// <returns>False if the lease has expired or does not exist.</returns>
    public async Task<AdapterResult<bool>> RenewLeaseAsync(LeaseId lease)
    {
        var renewed = await Node.Leases.KeepAliveAsync(lease).ConfigureAwait(false);
        return renewed.Error is KvError.None or KvError.LeaseNotFound ? renewed.TtlSeconds > 0 : renewed.Error;
    }

    /// <summary>Keeps a lease alive while a request of its holder waits behind other entries. The holder sends no renewal meanwhile.</summary>
    /// <param name="findLease">Returns the lease if the local state shows that the client may renew it, and otherwise none.</param>
    public async Task RenewUntilAsync(Task request, Func<ValueTask<LeaseId>> findLease)
    {
        var interval = TimeSpan.FromMilliseconds(250);
        var renewal = Task.CompletedTask;
        while (!request.IsCompleted && !stopping.IsCancellationRequested)
        {
            await request.WaitAsync(interval, clock, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!request.IsCompleted && renewal.IsCompleted && await findLease().ConfigureAwait(false) is { IsNone: false } lease)
            {
                renewal = RenewLeaseAsync(lease);
            }
        }
    }

    /// <summary>Renews up to <see cref="LeaseBatches.MaxLeases"/> leases with one call to the leader.</summary>
    public Task<Outcome<RenewedBatch>> RenewLeasesAsync(IReadOnlyList<LeaseId> leases) => Node.RenewLeasesAsync(leases);

    /// <summary>Revokes a lease, which deletes its keys. A lease that does not exist is not an error.</summary>
    public async Task<AdapterError?> RevokeLeaseAsync(LeaseId lease)
    {
        var request = new InternalRaftRequest { LeaseRevoke = new LeaseRevokeRequest { ID = lease.Value } };
        var revoked = await ProposeAsync<LeaseRevokeResponse>(request, Requester.Member).ConfigureAwait(false);
        return revoked.Error == KvError.LeaseNotFound ? null : StoreError.Of(revoked.Error);
    }

    /// <summary>Opens a watch stream for a client that needs every event. Listeners that only need a wake-up share a <see cref="ChangeFeed"/>.</summary>
    public Task<WatchStream> OpenWatchAsync(Func<WatchResponseBatch, Task> write) => Node.OpenWatchAsync(write);

    /// <summary>Reports the events of the state machine's modules to a listener, on the store's thread.</summary>
    public void AddModuleListener(IModuleListener listener) => Node.AddModuleListener(listener);

    /// <summary>Undoes <see cref="AddModuleListener"/>.</summary>
    public void RemoveModuleListener(IModuleListener listener) => Node.RemoveModuleListener(listener);

    /// <summary>Creates a promise on the member's executor, so that a simulation controls where its continuations run.</summary>
    public TaskCompletionSource<T> Promise<T>() => Executor.Promise<T>();

    /// <summary>Creates a promise without a value, as <see cref="Promise{T}"/> does.</summary>
    public TaskCompletionSource Promise() => Executor.Promise();

    /// <summary>Waits for a time, or until the protocol stops.</summary>
    public async Task PauseAsync(TimeSpan time) => await Task.Delay(time, clock, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
