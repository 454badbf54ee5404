using Kv.Actors.Adapters.Shared;
using Kv.Actors.Admission;
using Kv.Actors.Model;
using Kv.Actors.Replication;
using Kv.Actors.State;

namespace Kv.Actors.Adapters.V2;

/// <summary>Reads and changes the v2 key tree. The v2 API has no users, so every call fails while auth is enabled. Thread-safe.</summary>
internal sealed class V2Store(StoreClient store)
{
    /// <summary>Serializes this member's changes. All changes compare the same key, so concurrent ones would only conflict and retry.</summary>
    private readonly SemaphoreSlim _changing = new(1);

    /// <summary>Returns null if this member can serve the v2 API now, otherwise the reason why it cannot.</summary>
    public AdapterError? CheckAvailable() =>
        StoreError.Of(LearnerRule.Check(store.Node.Status.Raft, CallKind.EtcdV2))
        ?? Open(store.LocalState).Error
        ?? (store.Node.HasCurrentData ? null : new StoreError(KvError.NoLeader));

    /// <summary>Reads a node, and returns it with the index of the state that was read.</summary>
    /// <exception cref="OperationCanceledException">The caller has gone.</exception>
    public async Task<AdapterResult<(V2Node Node, long Index)>> GetAsync(IStoreCaller caller, V2Request request)
    {
        var view = await store.ReadAsync(caller, allowsStale: !request.IsQuorum).ConfigureAwait(false);
        var tree = Open(view);
        if (!tree.Ok)
        {
            return tree.Error;
        }

        var root = view.Value!.Root;
        var demand = DemandOf(root, request.Path);
        using var turn = await store.Gate.EnterReadAsync(root, store.RequesterOf(caller), demand).ConfigureAwait(false);
        if (turn is { Error: not KvError.None })
        {
            return turn.Error;
        }

        var node = tree.Value.Get(request.Path, request.IsRecursive);
        turn?.EndRead(demand.ScannedKeys, node.Value?.Value?.Length ?? 0);
        return node.Ok ? (node.Value, tree.Value.Index) : node.Error;
    }

    /// <summary>Makes a change, and retries it after each conflict with another member's change or with an expiry.</summary>
    /// <exception cref="OperationCanceledException">The caller has gone.</exception>
    public async Task<AdapterResult<V2Event>> ChangeAsync(IStoreCaller caller, V2Request request)
    {
        await _changing.WaitAsync(caller.Aborted).ConfigureAwait(false);
        try
        {
            // An in-order key is named after the index and errors report it, so even the first read is linearizable.
            var write = new ConditionalWrite(store, caller, readsLocalStateFirst: false);
            while (true)
            {
                if (await TryChangeAsync(caller, write, request).ConfigureAwait(false) is { } result)
                {
                    return result;
                }
            }
        }
        finally
        {
            _changing.Release();
        }
    }

    private static Demand DemandOf(StoreRoot root, string path) => new(V2Keys.Of(path), ScannedKeys: root.Kv.Count(V2Keys.Below(path.TrimEnd('/'))));

    private static AdapterResult<V2Tree> Open(AdapterResult<StoreView> view) => view.Ok ? Open(view.Value.Root) : view.Error;

    private static AdapterResult<V2Tree> Open(StoreRoot root)
    {
        if (root.Auth.IsEnabled)
        {
            return new V2Error(V2ErrorCode.NoUser, "the v2 API knows no users");
        }

        return root.Kv.IsPartial ? root.Kv.PartialError : new V2Tree(root.Kv);
    }

    /// <summary>Makes one attempt. Returns null if the change must be planned again.</summary>
    private async Task<AdapterResult<V2Event>?> TryChangeAsync(IStoreCaller caller, ConditionalWrite write, V2Request request)
    {
        var tree = Open(await write.ReadAsync().ConfigureAwait(false));
        if (!tree.Ok)
        {
            return tree.Error;
        }

        var planner = new V2Planner(tree.Value, request);
        if (planner.PlanSweep() is { } sweep)
        {
            return RetryUnless((await write.CommitAsync(sweep).ConfigureAwait(false)).Error);
        }

        var lease = request.TtlSeconds is null ? LeaseId.None : store.NextLeaseId();
        var plan = planner.PlanChange(store.Clock.GetUtcNow(), lease);
        if (!plan.Ok)
        {
            return plan.Error;
        }

        // A lease that replaces another is a renewal, which the limit of leases must not refuse.
        var replaced = plan.Value.Event.Before is { } before ? tree.Value.LeaseOf(before.Path) : LeaseId.None;
        var requester = replaced.IsNone ? store.RequesterOf(caller) : Requester.Member;
        if (request.TtlSeconds is { } seconds && await store.GrantLeaseAsync(lease, seconds, requester).ConfigureAwait(false) is { } notGranted)
        {
            return notGranted;
        }

        var commit = await write.CommitAsync(plan.Value.Txn).ConfigureAwait(false);
        if (commit.MustRetry)
        {
            return RetryUnless(lease == LeaseId.None ? null : await store.RevokeLeaseAsync(lease).ConfigureAwait(false));
        }

        var unused = commit.Error switch
        {
            null => replaced,
            StoreError { Code: KvError.RequestTooManyRequests or KvError.RequestTooLarge or KvError.Canceled } => lease,
            StoreError { Code: KvError.NoSpace or KvError.TenantHistoryClaimed } => lease,
            _ => LeaseId.None,                                 // the change may still be applied
        };
        if (!unused.IsNone && store.LocalState.LeaseKeys.KeysOf(unused).Count == 0)
        {
            _ = store.RevokeLeaseAsync(unused);                // if this fails, the lease expires
        }

        return commit.Error is { } failed ? failed : (AdapterResult<V2Event>)plan.Value.Event.At(commit.Revision);

        static AdapterResult<V2Event>? RetryUnless(AdapterError? error) => error is null ? default(AdapterResult<V2Event>?) : (AdapterResult<V2Event>)error;
    }
}
