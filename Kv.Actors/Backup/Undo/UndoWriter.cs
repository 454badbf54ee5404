using System.Text;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Auth;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Protos.Internal;
using Kv.Actors.State;

namespace Kv.Actors.Undo;

/// <summary>Writes the steps of one undo as the calling user, one transaction at a time, so that other clients' writes run in between.</summary>
/// <param name="user">The authenticated user; empty while auth is off. The store checks its current permissions for each transaction.</param>
/// <param name="previewRevision">Keys that were written after this revision are skipped.</param>
/// <param name="tally">Receives the outcome of each key.</param>
internal sealed class UndoWriter(StoreClient store, string user, long previewRevision, UndoTally tally)
{
    /// <summary>Attempts for one transaction. Repeating it is safe, because its conditions are false once it has been applied.</summary>
    private const int MaxAttempts = 4;

    private static readonly TimeSpan _backOff = TimeSpan.FromMilliseconds(250);

    private readonly Dictionary<LeaseId, UndoAction> _refusedLeases = [];

    private UndoBatches Batches => new(store.Node.Settings.MaxTxnOps, store.Node.Settings.MaxRequestBytes - Encoding.UTF8.GetByteCount(user));

    /// <summary>Checks whether the steps that are still to be written in a state fit into its limits.</summary>
    /// <param name="to">The revision to return to.</param>
    public Task<UndoFit> CheckAsync(IEnumerable<UndoStep> steps, StoreRoot root, long to)
    {
        var (node, batches) = (store.Node, Batches);
        var memory = node.Settings.KeyCapacity.InCluster(root.Members, node.Status.Self, other => node.Peers.ConnectedSince(other) is not null);
        var reader = Principal.Of(root, user).Value;
        var limits = new UndoLimits(memory, node.Settings.QuotaBytes, node.Settings.EventQuotaBytes) { MayName = tenant => reader?.MayEnter(tenant) == true };
        var writes = steps.Where(step => step.IsWrite && !HasChanged(step, root) && !batches.IsTooLarge(step) && !_refusedLeases.ContainsKey(step.Lease));
        return RunAsync(() => limits.Check(root, batches.Pack(writes), to));
    }

    /// <summary>Writes the steps.</summary>
    /// <returns>Null, or the error that ended the undo. The transactions before it remain.</returns>
    /// <exception cref="OperationCanceledException"><paramref name="cancel"/> was cancelled.</exception>
    public async Task<AdapterError?> WriteAsync(IEnumerable<UndoStep> steps, CancellationToken cancel)
    {
        using var batches = Batches.Pack(RemainingWrites(steps)).GetEnumerator();
        while (await RunAsync(batches.MoveNext).ConfigureAwait(false))
        {
            cancel.ThrowIfCancellationRequested();
            if (await CommitAsync(batches.Current).ConfigureAwait(false) is var error and not KvError.None)
            {
                return new StoreError(error);
            }
        }

        return null;
    }

    private static bool IsTransient(KvError error) =>
        error is KvError.Timeout or KvError.TimeoutDueToLeaderFail or KvError.TimeoutDueToConnectionLost or KvError.NoLeader or KvError.LeaderChanged
            or KvError.ProposalDropped or KvError.RequestTooManyRequests or KvError.AuthOldRevision;

    private bool HasChanged(UndoStep step, StoreRoot root) => root.Kv.NewestChange(KeyRange.One(step.Key)) > previewRevision;

    /// <summary>Counts the steps that need no transaction, and returns the others.</summary>
    private IEnumerable<UndoStep> RemainingWrites(IEnumerable<UndoStep> steps)
    {
        foreach (var step in steps)
        {
            if (!step.IsWrite)
            {
                tally.Add(step);
            }
            else if (HasChanged(step, store.LocalState))
            {
                AddChanged(step);                              // also finds a key that was created and deleted again, which no condition can
            }
            else if (_refusedLeases.TryGetValue(step.Lease, out var reason))
            {
                tally.Add(step with { Action = reason });
            }
            else
            {
                yield return step;
            }
        }
    }

    private async Task<KvError> CommitAsync(List<UndoStep> batch)
    {
        var outcome = await ProposeAsync(batch).ConfigureAwait(false);
        if (outcome.Ok)
        {
            return await RunAsync(() => AddOutcomes(batch, outcome.Value)).ConfigureAwait(false);
        }

        if (outcome.Error == KvError.RequestTooLarge && batch is [var only])
        {
            tally.Add(only with { Action = UndoAction.TooLarge });
            return KvError.None;
        }

        var isAboutLease = outcome.Error == KvError.LeaseNotFound || (outcome.Error == KvError.PermissionDenied && MayWrite(batch));
        return isAboutLease && batch.Exists(static step => !step.Lease.IsNone) ? await CommitByLeaseAsync(batch, outcome.Error).ConfigureAwait(false)
            : outcome.Error;
    }

    /// <summary>One unusable lease fails a whole transaction. Writes the keys of each lease separately, and skips those of that lease.</summary>
    private async Task<KvError> CommitByLeaseAsync(List<UndoStep> batch, KvError refusal)
    {
        var groups = batch.GroupBy(static step => step.Lease).ToList();
        if (groups is [var only])
        {
            var reason = _refusedLeases[only.Key] = refusal == KvError.LeaseNotFound ? UndoAction.LeaseGone : UndoAction.LeaseDenied;
            batch.ForEach(step => tally.Add(step with { Action = reason }));
            return KvError.None;
        }

        foreach (var group in groups)
        {
            if (await CommitAsync([.. group]).ConfigureAwait(false) is var error and not KvError.None)
            {
                return error;
            }
        }

        return KvError.None;
    }

    private async Task<Outcome<TxnResponse>> ProposeAsync(List<UndoStep> batch)
    {
        var txn = await RunAsync(() => UndoBatches.Txn(batch)).ConfigureAwait(false);
        for (var attempt = 1; ; attempt++)
        {
            var caller = new AuthCaller(user, store.LocalState.Auth.Revision);
            var outcome = await store.Node.ProposeAsync<TxnResponse>(new InternalRaftRequest { Txn = txn }, caller).ConfigureAwait(false);
            if (!IsTransient(outcome.Error) || attempt == MaxAttempts)
            {
                return outcome;
            }

            await store.PauseAsync(_backOff).ConfigureAwait(false);
        }
    }

    private bool MayWrite(List<UndoStep> batch) =>
        store.LocalState.Auth.FindAccess(user, out var access) == KvError.None
        && batch.TrueForAll(step => access.CanRead(step.Key) && access.CanWrite(step.Key));

    private KvError AddOutcomes(List<UndoStep> batch, TxnResponse response)
    {
        for (var i = 0; i < batch.Count; i++)
        {
            if (UndoBatches.WasWritten(response, i, batch.Count))
            {
                tally.Add(batch[i]);
            }
            else
            {
                AddChanged(batch[i]);
            }
        }

        return KvError.None;
    }

    /// <summary>Counts a key that was written after the preview. It is not skipped if it has its old state, as after an earlier attempt of this undo.</summary>
    private void AddChanged(UndoStep step) =>
        tally.Add(UndoPlanner.AreEqual(step.Old, store.LocalState.Kv.Get(step.Key)) ? step : step with { Action = UndoAction.Changed });

    /// <summary>Runs work that scans keys or reads values. It must not run on the store's thread, on which a proposal's caller may continue.</summary>
    private Task<T> RunAsync<T>(Func<T> work) => store.Executor.Run("undo", work, CancellationToken.None);
}
