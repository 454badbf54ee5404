using Kv.Actors.Adapters.Shared;
using Kv.Actors.Auth;
using Kv.Actors.ContinuousBackups;
using Kv.Actors.Model;
using Kv.Actors.Replication;
using Kv.Actors.Settings;
using Kv.Actors.State;
using Kv.Actors.ZooKeeperTree;

namespace Kv.Actors.Undo;

/// <summary>Previews and applies undos, which return keys to an earlier state by ordinary writes. Thread-safe.</summary>
/// <remarks>A caller is authenticated once, because an undo may outlast its token. Its permissions are checked again in every later state.</remarks>
/// <param name="samples">Returns the member's samples of the revision and the time.</param>
/// <param name="backup">Returns the states of the continuous backup; null without one.</param>
internal sealed class UndoService(StoreClient store, Func<RevisionTimes> samples, Func<IPastStates?> backup)
{
    /// <summary>Limit of the previews and undos that run at once. Each holds a state of the store, and uses a thread while it compares keys.</summary>
    internal const int MaxRunning = 4;

    private int _running;

    /// <summary>Compares the selected keys at one linearizable revision with their state at an earlier point. It changes nothing.</summary>
    /// <param name="caller">Needs permission to read all selected ranges.</param>
    /// <param name="to">A revision or a time, as <see cref="RestorePoint.Parse"/> reads it. An age counts from this member's clock.</param>
    /// <param name="tally">Receives the keys.</param>
    /// <exception cref="OperationCanceledException">The caller has gone.</exception>
    public Task<AdapterResult<UndoPreview>> PreviewAsync(IStoreCaller caller, UndoScope scope, string to, UndoTally tally) =>
        RunAsync<UndoPreview>(caller, scope, async view =>
        {
            var target = await FindTargetAsync(to, caller.Aborted).ConfigureAwait(false);
            if (!target.Ok)
            {
                return target.Error;
            }

            var opened = await OpenAsync(view, scope, target.Value.Revision, tally, caller.Aborted).ConfigureAwait(false);
            if (!opened.Ok)
            {
                return opened.Error;
            }

            using var old = opened.Value;
            var newest = old.IsFromBackup ? await ReadAgainAsync(view, scope, caller.Aborted).ConfigureAwait(false) : view;       // that may have taken minutes
            if (!newest.Ok)
            {
                return newest.Error;
            }

            var revision = newest.Value.Kv.CurrentRevision;
            var steps = Planner(scope, old, newest.Value.Root, revision).Steps(caller.Aborted);
            if (await ScanAsync(() => EventUndo.Check(scope, steps, newest.Value.Kv, target.Value.Revision)).ConfigureAwait(false) is { } refusal)
            {
                return refusal;
            }

            var isPermitted = await ScanAsync(() => Count(steps, tally, newest.Value.Access)).ConfigureAwait(false);
            var plan = new UndoPlan(store.Node.Status.Cluster.Value, target.Value.Revision, revision, tally.Checksum);
            var writer = new UndoWriter(store, view.User, revision, tally);
            var fit = isPermitted ? await writer.CheckAsync(steps, newest.Value.Root, plan.To).ConfigureAwait(false) : new UndoFit(null, []);
            string?[] notes = [target.Value.Note, .. scope.Warnings, .. fit.Warnings, fit.Shortage];
            return new UndoPreview(plan, old.IsFromBackup, isPermitted, Fits: fit.Shortage is null, [.. notes.OfType<string>()]);
        });

    /// <summary>Makes the writes of a preview. It may be repeated after an interruption: keys that already have their old state count as written.</summary>
    /// <param name="caller">Also needs permission for all writes. Without it nothing is written.</param>
    /// <param name="scope">The keys of the preview.</param>
    /// <param name="plan">From the preview, which any member may have made.</param>
    /// <param name="tally">Receives the keys, also those before an error.</param>
    /// <exception cref="OperationCanceledException">The caller has gone.</exception>
    public Task<AdapterResult<UndoPlan>> ApplyAsync(IStoreCaller caller, UndoScope scope, UndoPlan plan, UndoTally tally) =>
        RunAsync<UndoPlan>(caller, scope, async view =>
        {
            if (plan.Cluster != store.Node.Status.Cluster.Value || plan.Revision > view.Kv.CurrentRevision || plan.To > plan.Revision)
            {
                return new UndoError(UndoErrorKind.Unreachable, "the preview was not made in this cluster; start the undo again");
            }

            var opened = await OpenAsync(view, scope, plan.To, tally, caller.Aborted).ConfigureAwait(false);
            if (!opened.Ok)
            {
                return opened.Error;
            }

            using var old = opened.Value;
            var isCompacted = view.Kv.IsCompacted(plan.Revision);
            var revision = isCompacted ? view.Kv.CurrentRevision : plan.Revision;
            var steps = Planner(scope, old, view.Root, revision).Steps(caller.Aborted);
            if (await ScanAsync(() => EventUndo.Check(scope, steps, view.Kv, plan.To)).ConfigureAwait(false) is { } refusal)
            {
                return refusal;
            }

            if (isCompacted || !IsWritable(view, scope))
            {
                var planned = new UndoTally(0);
                if (!await ScanAsync(() => Count(steps, planned, view.Access)).ConfigureAwait(false))
                {
                    return new UndoError(UndoErrorKind.Denied, "permission denied: the user may not write all keys of this undo");
                }

                // After a compaction the deletions since the preview are unknown, so single keys cannot be skipped.
                if (isCompacted && planned.Checksum != plan.Checksum)
                {
                    return new UndoError(
                        UndoErrorKind.Unreachable, "the preview's revision has been compacted, and the keys have changed since; start the undo again");
                }
            }

            var writer = new UndoWriter(store, view.User, revision, tally);
            var error = await WriteIfFitsAsync(writer, steps, plan.To, caller.Aborted).ConfigureAwait(false);
            return error is null ? plan : error;
        });

    private static UndoPlanner Planner(UndoScope scope, OldState old, StoreRoot root, long revision)
    {
        var leases = new Lazy<HashSet<LeaseId>>(() => [.. root.Leases.InOrder().Select(static lease => lease.Id)]);
        return new UndoPlanner(scope, old.Keys, new KeysAt(root.Kv, revision), lease => leases.Value.Contains(lease));
    }

    /// <returns>Whether all writes are permitted.</returns>
    private static bool Count(IEnumerable<UndoStep> steps, UndoTally tally, KeyAccess access)
    {
        var isPermitted = true;
        foreach (var step in steps)
        {
            tally.Add(step);
            isPermitted &= !step.IsWrite || access.CanWrite(step.Key);
        }

        return isPermitted;
    }

    private static bool IsWritable(StoreView view, UndoScope scope) => scope.Ranges.All(range => view.Access.CanWrite(range.Key, range.End));

    private static AdapterResult<StoreView> IfReadable(StoreView view, UndoScope scope) =>
        scope.Ranges.All(range => view.Access.CanRead(range.Key, range.End))
            ? view
            : new UndoError(UndoErrorKind.Denied, "permission denied: the user may not read all selected keys");

    /// <summary>Authorizes the caller in a linearizable state, and only then runs the work.</summary>
    private async Task<AdapterResult<T>> RunAsync<T>(IStoreCaller caller, UndoScope scope, Func<StoreView, Task<AdapterResult<T>>> work)
        where T : notnull
    {
        if (!LearnerRule.Allows(store.Node.Status.Raft, CallKind.Undo))
        {
            return KvError.NotSupportedForLearner;
        }

        var view = await store.ReadAsync(caller).ConfigureAwait(false);
        view = view.Ok ? IfReadable(view.Value, scope) : view;
        if (!view.Ok)
        {
            return Explained(view.Error);
        }

        if (scope.Names(TreeKeys.All) && view.Value.Kv.Get(TreeKeys.State) is not null)
        {
            return new UndoError(UndoErrorKind.Invalid, $"the keys under {TreeKeys.Prefix} hold ZooKeeper's tree, which cannot be undone, only restored");
        }

        var isAdmin = view.Value.Root.Auth.CheckAdmin(new AuthCaller(view.Value.User, view.Value.Root.Auth.Revision)) == KvError.None;
        var limit = isAdmin ? MaxRunning : MaxRunning - 1;     // other users cannot keep root from an undo
        try
        {
            if (Interlocked.Increment(ref _running) > limit)
            {
                return new UndoError(UndoErrorKind.Busy, $"this member already runs {limit} undos: try again later");
            }

            var result = await work(view.Value).ConfigureAwait(false);
            return result.Ok ? result : Explained(result.Error);
        }
        catch (LostValueException)
        {
            return KvError.ValueLost;
        }
        catch (Exception failure) when (failure is InvalidDataException or IOException)
        {
            return new UndoError(UndoErrorKind.Unreachable, $"the old state cannot be read: {RestoreRefusal.MessageOf(failure, "--to")}");
        }
        finally
        {
            Interlocked.Decrement(ref _running);
        }
    }

    /// <summary>Checks the limits before the first write, and again to name the one that other clients have used up meanwhile.</summary>
    private async Task<AdapterError?> WriteIfFitsAsync(UndoWriter writer, IEnumerable<UndoStep> steps, long to, CancellationToken cancel)
    {
        var fit = await writer.CheckAsync(steps, store.LocalState, to).ConfigureAwait(false);
        if (fit.Shortage is not null)
        {
            return new UndoError(UndoErrorKind.NoSpace, fit.Shortage);
        }

        var error = await writer.WriteAsync(steps, cancel).ConfigureAwait(false);
        if (error is not StoreError { Code: KvError.NoSpace or KvError.EventsFull or KvError.TenantHistoryClaimed })
        {
            return error;
        }

        var newest = await store.ReadLinearizableAsync(cancel).ConfigureAwait(false);
        fit = await writer.CheckAsync(steps, newest.Ok ? newest.Value : store.LocalState, to).ConfigureAwait(false);
        return new UndoError(UndoErrorKind.NoSpace, fit.Shortage ?? "A limit was reached, but the remaining keys fit now. Run the undo again.");
    }

    /// <summary>Names the cause of a timeout, if it is known.</summary>
    private AdapterError Explained(AdapterError error) =>
        error is StoreError { Code: KvError.Timeout } && !store.Node.Status.Raft.HasLeader ? new StoreError(KvError.NoLeader) : error;

    private async Task<AdapterResult<StoreView>> ReadAgainAsync(StoreView view, UndoScope scope, CancellationToken cancel)
    {
        var root = await store.ReadLinearizableAsync(cancel).ConfigureAwait(false);
        if (!root.Ok)
        {
            return root.Error;
        }

        var error = root.Value.Auth.FindAccess(new AuthCaller(view.User, root.Value.Auth.Revision), out var access);
        return error == KvError.None ? IfReadable(view with { Root = root.Value, Access = access }, scope) : error;
    }

    private async Task<AdapterResult<UndoTarget>> FindTargetAsync(string to, CancellationToken cancel)
    {
        var now = store.Clock.GetUtcNow().ToUnixTimeMilliseconds();
        RestorePoint point;
        try
        {
            point = RestorePoint.Parse(to, now);
        }
        catch (FormatException wrong)
        {
            return new UndoError(UndoErrorKind.Invalid, wrong.Message);
        }

        return point switch
        {
            { Revision: { } revision } => new UndoTarget(revision),
            { Time: { } time } when time <= now => await UndoTimes.FindAsync(time, backup(), samples(), store.Clock, cancel).ConfigureAwait(false),
            { Time: { } time } => new UndoError(
                UndoErrorKind.Invalid, $"{RestorePoint.FormatTime(time)} is in the future: the member's time is {RestorePoint.FormatTime(now)}"),
            _ => new UndoError(UndoErrorKind.Invalid, "give the time or the revision to return to"),
        };
    }

    private async Task<AdapterResult<OldState>> OpenAsync(StoreView view, UndoScope scope, long revision, UndoTally tally, CancellationToken cancel)
    {
        var root = view.Root;
        if (revision < 1 || revision > root.Kv.CurrentRevision)
        {
            return new UndoError(UndoErrorKind.Invalid, $"revision {revision} does not exist yet: the current revision is {root.Kv.CurrentRevision}");
        }

        if (!root.Kv.IsCompacted(revision))
        {
            return new OldState(new KeysAt(root.Kv, revision), null);
        }

        if (backup() is not { } states)
        {
            var fate = root.Kv.Skipped.Contains(revision) ? "was lost when the cluster went back in time" : "has been compacted";
            return new UndoError(
                UndoErrorKind.Unreachable,
                $"revision {revision} {fate}, and this member has no continuous backup (--backup-to); "
                + $"the history begins at revision {Math.Max(1, root.Kv.CompactRevision)}");
        }

        if (!IsWritable(view, scope))                          // a rebuild costs as much as a restore
        {
            return new UndoError(UndoErrorKind.Denied, "permission denied: an undo from the backup needs permission to write all selected keys");
        }

        tally.IsReadingBackup = true;
        var past = await states.OpenAsync(revision, cancel).ConfigureAwait(false);
        tally.IsReadingBackup = false;
        return new OldState(new KeysAt(past.Keys, past.Keys.CurrentRevision), past);
    }

    private Task<T> ScanAsync<T>(Func<T> scan) => store.Executor.Run("undo", scan, CancellationToken.None);

    /// <summary>The state to return to, with the backup's state if it comes from there.</summary>
    private sealed record OldState(KeysAt Keys, IPastState? Past) : IDisposable
    {
        public bool IsFromBackup => Past is not null;

        public void Dispose() => Past?.Dispose();
    }
}
