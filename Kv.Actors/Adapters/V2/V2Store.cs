using Kv.Actors.Adapters.Shared;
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
    /// <exception cref="OperationCanceledException"><paramref name="cancel"/> was cancelled.</exception>
    public async Task<AdapterResult<(V2Node Node, long Index)>> GetAsync(V2Request request, CancellationToken cancel)
    {
        var tree = Open(await store.ReadAsync(new UnrestrictedCaller(cancel), allowsStale: !request.IsQuorum).ConfigureAwait(false));
        if (!tree.Ok)
        {
            return tree.Error;
        }

        var node = tree.Value.Get(request.Path, request.IsRecursive);
        return node.Ok ? (node.Value, tree.Value.Index) : node.Error;
    }

    /// <summary>Makes a change, and retries it after each conflict with another member's change or with an expiry.</summary>
    /// <exception cref="OperationCanceledException"><paramref name="cancel"/> was cancelled.</exception>
    public async Task<AdapterResult<V2Event>> ChangeAsync(V2Request request, CancellationToken cancel)
    {
        await _changing.WaitAsync(cancel).ConfigureAwait(false);
        try
        {
            // An in-order key is named after the index and errors report it, so even the first read is linearizable.
            var write = new ConditionalWrite(store, new UnrestrictedCaller(cancel), readsLocalStateFirst: false);
            while (true)
            {
                if (await TryChangeAsync(write, request).ConfigureAwait(false) is { } result)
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

    private static AdapterResult<V2Tree> Open(AdapterResult<StoreView> view) => view.Ok ? Open(view.Value.Root) : view.Error;

    private static AdapterResult<V2Tree> Open(StoreRoot root)
    {
        if (root.Auth.IsEnabled)
        {
            return new V2Error(V2ErrorCode.NoUser, "the v2 API knows no users");
        }

        return root.Kv.IsPartial ? KvError.TakeoverCopying : new V2Tree(root.Kv);
    }

    /// <summary>Makes one attempt. Returns null if the change must be planned again.</summary>
    private async Task<AdapterResult<V2Event>?> TryChangeAsync(ConditionalWrite write, V2Request request)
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

        if (request.TtlSeconds is { } seconds && await store.GrantLeaseAsync(lease, seconds).ConfigureAwait(false) is { } notGranted)
        {
            return notGranted;
        }

        var commit = await write.CommitAsync(plan.Value.Txn).ConfigureAwait(false);
        if (commit.MustRetry)
        {
            return RetryUnless(lease == LeaseId.None ? null : await store.RevokeLeaseAsync(lease).ConfigureAwait(false));
        }

        return commit.Error is { } failed ? failed : (AdapterResult<V2Event>)plan.Value.Event.At(commit.Revision);

        static AdapterResult<V2Event>? RetryUnless(AdapterError? error) => error is null ? default(AdapterResult<V2Event>?) : (AdapterResult<V2Event>)error;
    }
}
