using Kv.Actors.Admission;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.State;

namespace Kv.Actors.Adapters.Shared;

/// <summary>One write with optimistic concurrency: read a state, plan a transaction, commit it, and repeat after a conflict. Not thread-safe.</summary>
/// <remarks>
/// <code>
///  while (true)
///  {
///      var view = await write.ReadAsync();
///      var commit = await write.CommitAsync(Plan(view.Value));
///      if (!commit.MustRetry) return commit.Error;
///  }
/// </code>
/// The first read uses the member's local state, so an uncontended write needs only one round of consensus. That state may be stale, which is safe for
/// a transaction because of its conditions. A plan without a transaction has no conditions, so it is final only after a linearizable read.
/// </remarks>
/// <param name="caller">Is authenticated again in each state.</param>
/// <param name="readsLocalStateFirst">False makes the first read linearizable too.</param>
internal sealed class ConditionalWrite(StoreClient store, IStoreCaller caller, bool readsLocalStateFirst = true)
{
    /// <summary>Limit of the retries of a transaction that names an expired lease.</summary>
    private const int MaxExpiredLeases = 10;

    private StoreRoot? _root;
    private bool _isLinearizable;
    private int _expiredLeases;

    public RequesterKind Kind { get; init; } = RequesterKind.AdapterClient;

    /// <summary>Returns the state for the next plan.</summary>
    /// <exception cref="OperationCanceledException">The caller has gone.</exception>
    public async ValueTask<AdapterResult<StoreView>> ReadAsync()
    {
        if (_root is null && readsLocalStateFirst)
        {
            _root = store.LocalState;
            if (await StoreClient.AuthorizeAsync(caller, _root).ConfigureAwait(false) is { Ok: true } local)
            {
                return local;                                  // a refusal is rechecked below, because the local permissions may be stale
            }
        }

        var root = await store.ReadLinearizableAsync(caller.Aborted).ConfigureAwait(false);
        if (!root.Ok)
        {
            return root.Error;
        }

        (_root, _isLinearizable) = (root.Value, true);
        return await StoreClient.AuthorizeAsync(caller, _root).ConfigureAwait(false);
    }

    /// <summary>Commits a plan that was made in the state of the last <see cref="ReadAsync"/>.</summary>
    public async ValueTask<CommitResult> CommitAsync(WritePlan plan)
    {
        var root = _root ?? throw new InvalidOperationException($"{nameof(ReadAsync)} must be called before {nameof(CommitAsync)}");
        var requester = store.RequesterOf(caller, Kind);
        if (plan.Txn is null)
        {
            if (_isLinearizable)
            {
                await store.Gate.ChargeUnproposedAsync(root, requester).ConfigureAwait(false);
            }

            return _isLinearizable ? new CommitResult(root.Kv.CurrentRevision, plan.Error) : CommitResult.Retry;
        }

        var outcome = await store.ProposeOnceAsync<TxnResponse>(new InternalRaftRequest { Txn = plan.Txn }, root.Auth, requester).ConfigureAwait(false);
        if (outcome.Ok)
        {
            return outcome.Value.Succeeded ? new CommitResult(outcome.Value.Header.Revision, null) : CommitResult.Retry;
        }

        return StoreClient.HasAuthChanged(outcome.Error) || (outcome.Error == KvError.LeaseNotFound && ++_expiredLeases <= MaxExpiredLeases)
            ? CommitResult.Retry
            : new CommitResult(0, new StoreError(outcome.Error));
    }
}
