using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.Settings;

namespace Kv.Actors.ContinuousBackups;

/// <summary>Rebuilds earlier states of a running member from its continuous backup, one at a time.</summary>
/// <param name="directory">The scratch directory.</param>
/// <param name="current">Returns the end of the timeline that the member uploads to; null if it is not known yet.</param>
/// <param name="stopping">Cancelled when the member stops.</param>
internal sealed class PastStates(BackupSource source, string directory, Func<TimelineTip?> current, CancellationToken stopping) : IPastStates
{
    /// <summary>An unused state is kept this long, which is enough to read a preview and confirm it.</summary>
    private static readonly TimeSpan _keepTime = TimeSpan.FromMinutes(5);

    private readonly Lock _gate = new();
    private Held? _held;

    /// <inheritdoc/>
    public async Task<long> FindRevisionAsync(long time, CancellationToken cancel)
    {
        // Entries that wait for their upload need no request, so they are found even while the store is down.
        if (current()?.Newest is { } uploaded && source.Log.FindLast(uploaded.Index + 1, entry => entry.Time <= time) is { } recent)
        {
            return recent.Revision;
        }

        var target = await FindAsync(new RestorePoint(null, time), cancel).ConfigureAwait(false);
        var isIncomplete = target.Position == target.Newest && current() is { Newest: { } newest } tip && tip.Timeline == target.Timeline.Name
            && source.Log.Range?.First > newest.Index + 1;
        return isIncomplete
            ? throw new InvalidDataException($"{RestorePoint.FormatTime(time)} is not in the backup, which ends at {target.Newest}")
            : target.Position.Revision;
    }

    /// <inheritdoc/>
    public async Task<IPastState> OpenAsync(long revision, CancellationToken cancel)
    {
        while (true)
        {
            var (held, isEntered) = Enter(revision);
            if (!isEntered)
            {
                await held.Closed.Task.WaitAsync(cancel).ConfigureAwait(false);
                continue;
            }

            try
            {
                return new Reader(this, held, (await held.State.Task.WaitAsync(cancel).ConfigureAwait(false)).Root.Kv);
            }
            catch
            {
                Leave(held);
                throw;
            }
        }
    }

    /// <summary>Becomes a user of the state of a revision, or returns the state of another revision that has to be closed first.</summary>
    private (Held Held, bool IsEntered) Enter(long revision)
    {
        var executor = source.Shared.Executor;
        Held held;
        bool isNew;
        lock (_gate)
        {
            isNew = _held is null;
            held = _held ??= new Held(revision, executor.Promise<RebuiltState>(), executor.Promise(), executor.Promise());
            if (held.Revision == revision && !held.IsClosing)
            {
                held.Users++;
                if (!isNew)
                {
                    return (held, true);
                }
            }
            else
            {
                held.IsWanted = true;
            }
        }

        if (isNew)
        {
            _ = HoldAsync(held);
        }

        return (held, isNew);
    }

    private void Leave(Held held)
    {
        lock (_gate)
        {
            (held.Users, held.LastUsed) = (held.Users - 1, source.Now);
            if (held.Users > 0 || held.State.Task.IsCompleted)
            {
                return;
            }

            held.IsClosing = true;
        }

        held.Abandoned.TrySetResult();                         // all callers have gone before the state was rebuilt
    }

    /// <summary>Rebuilds a state, and deletes it once it is unused and either has expired or is in the way of another one.</summary>
    private async Task HoldAsync(Held held)
    {
        try
        {
            using var abandon = CancellationTokenSource.CreateLinkedTokenSource(stopping);
            var rebuilding = RebuildAsync(held.Revision, abandon.Token);
            if (await Task.WhenAny(rebuilding, held.Abandoned.Task).ConfigureAwait(false) != rebuilding)
            {
                await abandon.CancelAsync().ConfigureAwait(false);
            }

            using var state = await rebuilding.ConfigureAwait(false);
            held.LastUsed = source.Now;
            held.State.SetResult(state);
            while (!TryClose(held))
            {
                await source.DelayAsync(TimeSpan.FromSeconds(0.25), stopping).ConfigureAwait(false);
            }
        }
#pragma warning disable CA1031 // the callers that wait for the state get the exception
        catch (Exception failure)
#pragma warning restore CA1031
        {
            held.State.TrySetException(failure);
        }

        lock (_gate)
        {
            _held = null;
        }

        held.Closed.SetResult();
    }

    private async Task<RebuiltState> RebuildAsync(long revision, CancellationToken cancel)
    {
        var target = await FindAsync(new RestorePoint(revision, null), cancel).ConfigureAwait(false);
        return await new TimelineRestore(source.Disk, directory, target).RunAsync(cancel).ConfigureAwait(false);
    }

    private bool TryClose(Held held)
    {
        lock (_gate)
        {
            return held.IsClosing = held.Users == 0 && (held.IsClosing || held.IsWanted || source.Now.Since(held.LastUsed) >= _keepTime);
        }
    }

    private async Task<RestoreTarget> FindAsync(RestorePoint point, CancellationToken cancel)
    {
        var own = current()?.Timeline ?? throw new IOException($"this member has not reached the backup in {source.Store.Location} yet");
        var (timeline, lineage) = (await source.OpenAsync(own, cancel).ConfigureAwait(false), source.Root.Lineage);

        // After a restore that kept the revision, this lineage has used the revisions of its ancestors again.
        var ancestors = lineage.FirstRevision > 0 && !(point.Time >= lineage.CreatedAt) ? lineage.Ancestors : [];
        var bases = await timeline.ListBasesAsync(cancel).ConfigureAwait(false);
        if (bases is not [var first, ..] || !TimelineSearch.IsAtOrBefore(first.Position, point))
        {
            var choice = await TimelineChoice.ReadAsync(source.Store, name => ancestors.Contains(name.Lineage), timeline.Keys, timeline.Executor, cancel)
                .ConfigureAwait(false);
            if (choice.Readable.Count > 0)
            {
                (timeline, bases, _) = choice.Choose(named: null, owner: null, point);
            }
        }

        return await TimelineSearch.FindAsync(timeline, bases, point, cancel).ConfigureAwait(false);
    }

    private sealed record Held(long Revision, TaskCompletionSource<RebuiltState> State, TaskCompletionSource Abandoned, TaskCompletionSource Closed)
    {
        public int Users { get; set; }

        public MonotonicTime LastUsed { get; set; }

        /// <summary>Whether a caller waits for another revision.</summary>
        public bool IsWanted { get; set; }

        public bool IsClosing { get; set; }
    }

    private sealed class Reader(PastStates owner, Held held, MvccRoot keys) : IPastState
    {
        private int _isDisposed;

        public MvccRoot Keys => keys;

        public void Dispose()
        {
            if (Interlocked.Exchange(ref _isDisposed, 1) == 0)
            {
                owner.Leave(held);
            }
        }
    }
}
