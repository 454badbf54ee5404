using Kv.Actors.Auth;
using Kv.Actors.Model;
using static Kv.Actors.Watch.WatchCursors;

namespace Kv.Actors.Watch;

/// <summary>The state of one watch stream: its watchers, and which responses the client gets in which order.</summary>
/// <remarks>
/// <para>Replies and events go into one queue, in the order in which the client must see them. While the queue is below its bound, the hub pushes events to
/// synced watchers. A push that finds the queue full turns every synced watcher into a cursor at that revision. The stream then holds only the queue and one
/// revision number, and reads from the history once the client has drained the queue. When its watchers have caught up, they join the hub again. The hub
/// reports the revision that it had pushed up to, and the rest up to that revision is read at once, so no event is missed or duplicated.</para>
/// <para>Not thread-safe, and has no clock. After each call, the commands for the hub are in <see cref="Outbox"/>; the actor sends them in order.</para>
/// Source: docs/reference/semantics/watch.md §1 to §7.
/// </remarks>
public sealed class WatchStreamCore
{
    /// <summary>Reason for refusing a negative start revision.</summary>
    public const string CompactedReason = "etcdserver: mvcc: required revision has been compacted";

    /// <summary>Reason for refusing a range that selects nothing.</summary>
    public const string EmptyRangeReason = "mvcc: watcher range is empty";

    /// <summary>Reason for refusing an id in use.</summary>
    public const string DuplicateIdReason = "mvcc: duplicate watch ID provided on the WatchStream";

    /// <summary>The reason for refusing a watcher when the memory for long keys is used up.</summary>
    public const string LongKeysReason = "rpc error: code = ResourceExhausted desc = etcdserver: too many watches of long keys";

    /// <summary>The reason for refusing a watcher when the member has too many. The setting follows in parentheses.</summary>
    internal const string TooManyReason = "rpc error: code = ResourceExhausted desc = kvactors: too many watchers";

    /// <summary>The reason for ending a watcher whose next event needs a lost value. Other requests get the same text.</summary>
    internal const string LostValueReason = "kvactors: the value of an old revision is damaged on this member's disk";

    private readonly WatchLimits _limits;
    private readonly WatchKeyMemory _keys;
    private readonly ClientAccount? _client;
    private readonly Dictionary<long, WatchCursor> _watchers = [];
    private readonly WatchResponseQueue _queue;
    private readonly UnsyncedGroups _unsynced = new();
    private readonly List<WatchCursor> _touched = [];
    private AuthState _checkedAuth = AuthState.Empty;
    private SkippedRevisions _skipped = SkippedRevisions.None;
    private long _compactRevision;
    private long _nextId;

    /// <param name="limits">Bounds.</param>
    public WatchStreamCore(WatchLimits limits)
        : this(limits, new WatchKeyMemory((limits ?? throw new ArgumentNullException(nameof(limits))).LongKeyBytes))
    {
    }

    /// <param name="limits">Bounds.</param>
    /// <param name="keys">Counts the long keys of all streams.</param>
    /// <param name="client">Is charged for the watchers; null for no limit.</param>
    internal WatchStreamCore(WatchLimits limits, WatchKeyMemory keys, ClientAccount? client = null)
    {
        _client = client;
        (_limits, _queue, _keys) = (limits, new WatchResponseQueue(limits), keys);
    }

    /// <summary>Commands for the hub, in order. The actor sends and removes them.</summary>
    public List<WatchHubCommand> Outbox { get; } = [];

    /// <summary>Number of watchers whose id is in use, those ended by a compaction included.</summary>
    public int WatcherCount => _watchers.Count;

    /// <summary>Number of queued responses.</summary>
    public int QueuedResponses => _queue.Count;

    /// <summary>Approximate size of the queue in bytes, shared values counted in full.</summary>
    public long QueuedBytes => _queue.Bytes;

    /// <summary>Number of events in the queue.</summary>
    public long QueuedEvents => _queue.Events;

    /// <summary>Whether some watchers have history to read.</summary>
    public bool HasUnsynced => _unsynced.Count > 0;

    /// <summary>Number of groups of watchers that read history separately.</summary>
    internal int UnsyncedGroups => _unsynced.Count;

    /// <summary>Whether the queue has reached its limit: watchers read history from then on, and the client's next request has to wait.</summary>
    public bool IsFull => _queue.IsFull(_watchers.Count);

    /// <summary>Handles a create request, and queues its response.</summary>
    /// <param name="spec">The requested watcher.</param>
    /// <param name="current">The store's published revision.</param>
    public void Create(WatchSpec spec, long current)
    {
        ArgumentNullException.ThrowIfNull(spec);
        var id = spec.WatchId;
        if (spec.StartRevision < 0)
        {
            Refuse(CompactedReason, current);
            return;
        }

        if (spec.Range.IsEmpty)
        {
            Refuse(EmptyRangeReason, current);
            return;
        }

        if (id != 0 && _watchers.ContainsKey(id))
        {
            Refuse(DuplicateIdReason, current);
            return;
        }

        if (_client is not null && !_client.TryTake(CostOf(spec), isExempt: _watchers.Count == 0))    // streams have their own limit
        {
            Refuse($"{TooManyReason} ({_client.Limits.SettingOf(ClientResource.Watchers)})", current);
            return;
        }

        if (!_keys.TryHold(spec))
        {
            _client?.Release(CostOf(spec));
            Refuse(LongKeysReason, current);
            return;
        }

        if (id == 0)
        {
            while (_watchers.ContainsKey(_nextId))
            {
                _nextId++;
            }

            id = _nextId++;
        }

        var next = spec.StartRevision == 0 ? current + 1 : spec.StartRevision;
        var cursor = new WatchCursor(id, spec, next, WatchState.Unsynced);
        _watchers.Add(id, cursor);
        _queue.Add(WatchResponse.Created(id, current));
        if (_skipped.EndOfLoss(next) is { } end)
        {
            EndByCompaction(cursor, Math.Max(end, _compactRevision));
        }
        else if (next > current)
        {
            Join([cursor]);
        }
        else
        {
            _unsynced.Add(new UnsyncedWatchers([cursor], next));
        }
    }

    /// <summary>Handles a create request if the user may read its keys, and refuses it otherwise.</summary>
    /// <param name="spec">The requested watcher.</param>
    /// <param name="published">The root last published.</param>
    public void Create(WatchSpec spec, IWatchHistory published)
    {
        ArgumentNullException.ThrowIfNull(spec);
        ArgumentNullException.ThrowIfNull(published);
        CheckWatchers(published);
        if (WatchAccess.Denial(spec, published.Auth) is { } reason)
        {
            Refuse(reason, published.CurrentRevision);
            return;
        }

        Create(spec, published.CurrentRevision);
    }

    /// <summary>Ends the watchers that a root no longer allows: those without permission, and those that wait for a revision which it has skipped.</summary>
    internal void CheckWatchers(IWatchHistory published)
    {
        CheckPermissions(published);
        _compactRevision = published.CompactRevision;
        if (published.Skipped == _skipped)
        {
            return;
        }

        _skipped = published.Skipped;
        foreach (var cursor in _watchers.Values)
        {
            if (cursor.State != WatchState.Compacted && _skipped.EndOfLoss(cursor.Next) is { } end)
            {
                EndByCompaction(cursor, Math.Max(end, _compactRevision));
            }
        }
    }

    /// <summary>Ends the watchers whose user may not read their keys any more. One comparison when no permission has changed.</summary>
    /// <param name="published">The root last published.</param>
    public void CheckPermissions(IWatchHistory published)
    {
        ArgumentNullException.ThrowIfNull(published);
        if (published.Auth == _checkedAuth)
        {
            return;
        }

        _checkedAuth = published.Auth;
        var denied = new List<WatchResponse>();
        foreach (var cursor in _watchers.Values)
        {
            if (cursor.State != WatchState.Compacted && WatchAccess.Denial(cursor.Spec, published.Auth) is { } reason)
            {
                denied.Add(WatchResponse.Denied(cursor.Id, reason, published.CurrentRevision));
            }
        }

        if (denied.Count > 0)
        {
            _queue.Drop(denied.Select(static response => response.WatchId).ToHashSet());       // all at once: a client may have very many
            denied.ForEach(response => End(_watchers[response.WatchId]));
            denied.ForEach(response => _queue.Add(response));
            _unsynced.DropClosed();
        }
    }

    /// <summary>Queues the response to a create request that the gateway refused.</summary>
    public void Refuse(string reason, long current) => _queue.Add(WatchResponse.Refused(reason, current));

    /// <summary>Handles a cancel request: one response if the id is in use, none otherwise.</summary>
    public void Cancel(long watchId, long current)
    {
        if (_watchers.TryGetValue(watchId, out var cursor))
        {
            End(cursor);
            if (WatchKeyMemory.CostOf(cursor.Spec) > 0)
            {
                _unsynced.DropClosed();                                  // a client that does not read could keep many of them there
            }

            _queue.Add(WatchResponse.Canceled(watchId, current));
        }
    }

    /// <summary>A manual progress request: answered after all events, if every watcher is synced by then; otherwise not at all.</summary>
    public void RequestProgress(long current)
    {
        foreach (var cursor in _watchers.Values)
        {
            if (cursor.State == WatchState.Unsynced)
            {
                return;
            }
        }

        if (_watchers.Count > 0)
        {
            Outbox.Add(new WatchHubCommand.AskProgress(current, Periodic: false));
        }
    }

    /// <summary>Asks the hub for progress if a watcher wants periodic reports; called once each progress interval.</summary>
    public void ProgressTick(long current)
    {
        foreach (var cursor in _watchers.Values)
        {
            if (cursor.Spec.ProgressNotify)
            {
                Outbox.Add(new WatchHubCommand.AskProgress(current, Periodic: true));
                return;
            }
        }
    }

    /// <summary>Handles the hub's answer to a progress request: everything up to <paramref name="revision"/> was pushed before.</summary>
    public void OnProgress(long revision, bool periodic)
    {
        if (!periodic)
        {
            if (AllReached(revision))
            {
                _queue.Add(WatchResponse.Progress(-1, revision));
            }

            return;
        }

        foreach (var cursor in _watchers.Values)
        {
            if (cursor.Spec.ProgressNotify)
            {
                if (cursor.State == WatchState.Synced && cursor.Next <= revision + 1 && !cursor.SawEvent && !IsFull)
                {
                    _queue.Add(WatchResponse.Progress(cursor.Id, revision));
                }

                cursor.SawEvent = false;
            }
        }
    }

    /// <summary>Queues events from the hub, in order of revision. If the queue is full, the watchers read the rest from history.</summary>
    public void OnPush(ReadOnlySpan<WatchMatch> matches)
    {
        foreach (var (cursor, batch) in matches)
        {
            if (cursor.State != WatchState.Synced || cursor.HasSent(batch.Revision))
            {
                continue;
            }

            if (IsFull)
            {
                Unsync(batch.Revision);
                return;
            }

            var response = WatchResponse.Events(cursor.Id, batch.Revision, batch, batch.Select(cursor.Spec), cursor.Spec.PrevKv);
            AddEvents(cursor, response, batch.Revision + 1);
        }
    }

    /// <summary>
    /// Handles the hub's confirmation that it pushes to <paramref name="cursors"/> after <paramref name="root"/>'s revision. The events that they lack up to
    /// that revision are read now; if there are too many, they become unsynced again.
    /// </summary>
    public void OnJoined(IReadOnlyList<WatchCursor> cursors, IWatchHistory root)
    {
        ArgumentNullException.ThrowIfNull(root);
        var joining = InState(cursors, WatchState.Joining);
        if (joining.Length == 0)
        {
            return;
        }

        var next = LowestNext(joining);
        var revision = root.CurrentRevision;
        if (next <= revision)
        {
            var (gap, scanBudget) = (new UnsyncedWatchers(joining, next), _limits.CatchUpScan);
            if (!Read(gap, root, revision, ref scanBudget))
            {
                joining = InState(joining, WatchState.Joining);
                SetState(joining, WatchState.Unsynced);
                Outbox.Add(new WatchHubCommand.Leave(joining));
                _unsynced.Add(new UnsyncedWatchers(joining, gap.Next));
                return;
            }
        }

        SetState(InState(joining, WatchState.Joining), WatchState.Synced);
    }

    /// <summary>
    /// Handles the hub's notice that it pushed everything up to <paramref name="revision"/> and then excluded this stream. Synced watchers continue from the
    /// history.
    /// </summary>
    public void OnLeft(long revision) => Unsync(revision + 1);

    /// <summary>Reads history for unsynced watchers, as far as the queue's bound allows. Call it when the client wants more.</summary>
    /// <returns>Whether it stopped at the scan limit. If nothing is queued, call it again after other streams have had a turn.</returns>
    public bool ReadHistory(IWatchHistory history)
    {
        CheckWatchers(history);
        _unsynced.Merge(history.CurrentRevision);
        var scanBudget = _limits.CatchUpScan;                       // shared by all watchers, because a client may have thousands that start far back
        for (var turns = _unsynced.Count; turns > 0 && scanBudget > 0 && !IsFull; turns--)
        {
            var group = _unsynced.Take();
            var unsynced = InState(group.Cursors, WatchState.Unsynced);
            if (unsynced.Length == 0)
            {
                continue;
            }

            if (!Read(group, history, history.CurrentRevision, ref scanBudget))
            {
                _unsynced.Add(group);
                continue;
            }

            unsynced = InState(unsynced, WatchState.Unsynced);
            foreach (var cursor in unsynced)
            {
                cursor.AdvanceTo(group.Next);
            }

            Join(unsynced);
        }

        _unsynced.CountScanned(_limits.CatchUpScan - scanBudget);
        return _unsynced.Count > 0 && !IsFull;
    }

    /// <summary>Returns how far the client is behind. O(watchers).</summary>
    /// <param name="current">The store's published revision.</param>
    public WatchBacklog Describe(long current)
    {
        WatchCursor? last = null;
        foreach (var cursor in _watchers.Values)
        {
            if (cursor.State == WatchState.Unsynced && (last is null || cursor.Next < last.Next))
            {
                last = cursor;
            }
        }

        if (last is not null)
        {
            return new WatchBacklog(last.Spec.Range, Math.Max(0, current - last.Next + 1), QueuedBytes, ReadsHistory: true);
        }

        // A synced watcher still has to receive the queued responses, of which the first is the oldest.
        if (_queue.First is { } first && _watchers.TryGetValue(first.WatchId, out var waiting))
        {
            return new WatchBacklog(waiting.Spec.Range, Math.Max(0, current - first.Revision + 1), QueuedBytes, ReadsHistory: false);
        }

        return new WatchBacklog(null, 0, QueuedBytes, ReadsHistory: false);
    }

    /// <summary>Takes queued responses, up to about <paramref name="maxBytes"/> and at least one; null when the queue is empty.</summary>
    public WatchResponseBatch? Take(long maxBytes) => _queue.Take(maxBytes, _watchers.Count);

    /// <summary>Releases the memory counted for the watchers' keys when the stream has ended.</summary>
    public void Close()
    {
        foreach (var cursor in _watchers.Values)
        {
            Release(cursor.Spec);
        }

        _watchers.Clear();
    }

    private void End(WatchCursor cursor)
    {
        _watchers.Remove(cursor.Id);
        Release(cursor.Spec);
        cursor.State = WatchState.Closed;
        if (cursor.KnownToHub)
        {
            Outbox.Add(new WatchHubCommand.Remove(cursor));
        }
    }

    /// <summary>Whether every watcher is synced and has been sent all up to <paramref name="revision"/>; false when there is none.</summary>
    private bool AllReached(long revision)
    {
        var any = false;
        foreach (var cursor in _watchers.Values)
        {
            if (cursor.State == WatchState.Compacted)
            {
                continue;
            }

            if (cursor.State != WatchState.Synced || cursor.Next > revision + 1)
            {
                return false;
            }

            any = true;
        }

        return any;
    }

    private void Join(WatchCursor[] cursors)
    {
        if (cursors.Length == 0)
        {
            return;
        }

        foreach (var cursor in cursors)
        {
            cursor.State = WatchState.Joining;
            cursor.KnownToHub = true;
        }

        Outbox.Add(new WatchHubCommand.Join(cursors));
    }

    private void Unsync(long next)
    {
        WatchCursor[] synced = [.. _watchers.Values];
        synced = InState(synced, WatchState.Synced);
        if (synced.Length == 0)
        {
            return;
        }

        foreach (var cursor in synced)
        {
            cursor.State = WatchState.Unsynced;
            cursor.AdvanceTo(next);
        }

        Outbox.Add(new WatchHubCommand.Leave(synced));
        _unsynced.Add(new UnsyncedWatchers(synced, next));
    }

    /// <summary>Reads history for a group, ends the watchers whose next revision is compacted, and queues the events of the others.</summary>
    /// <returns>Whether the group has read all up to <paramref name="upTo"/>.</returns>
    private bool Read(UnsyncedWatchers group, IWatchHistory history, long upTo, ref int scanBudget)
    {
        var compacted = history.CompactRevision;
        if (group.Next < compacted)
        {
            foreach (var cursor in group.Cursors)
            {
                if (cursor.State is WatchState.Unsynced or WatchState.Joining && Math.Max(cursor.Next, group.Next) < compacted)
                {
                    EndByCompaction(cursor, compacted);
                }
            }

            group.SkipTo(compacted);
        }

        group.Read(history, upTo, _limits, ref scanBudget, _queue.FreeBytes, _touched);
        foreach (var cursor in _touched)
        {
            var found = cursor.Found!;
            cursor.Found = null;
            var lost = RemoveFromLost(found, cursor.Spec.PrevKv);
            if (found is [{ Batch: var batch }, ..])
            {
                var response = found.Count == batch.Count && found[^1].Batch == batch
                    ? WatchResponse.Events(cursor.Id, history.CurrentRevision, batch, cursor.Spec.PrevKv)
                    : WatchResponse.Events(cursor.Id, history.CurrentRevision, new EventRun([.. found]), cursor.Spec.PrevKv);
                AddEvents(cursor, response, Math.Max(group.Next, found[^1].Batch.Revision + 1));     // the group may not have got past that revision yet
            }

            if (lost is { } revision)
            {
                EndByCompaction(cursor, revision + 1, LostValueReason);        // clients recover from a compaction, but retry after other cancellations
            }
        }

        _touched.Clear();
        return group.Next > upTo;
    }

    /// <summary>Removes the events from the first revision on that needs a lost value, and returns that revision; null if there is none.</summary>
    private static long? RemoveFromLost(List<EventRef> found, bool prevKv)
    {
        foreach (var (batch, index) in found)
        {
            if (batch[index].IsLost || (prevKv && batch.Previous(index) is { IsLost: true }))
            {
                RemoveFrom(found, batch.Revision);
                return batch.Revision;
            }
        }

        return null;

        static void RemoveFrom(List<EventRef> events, long revision) => events.RemoveAll(each => each.Batch.Revision >= revision);
    }

    private void EndByCompaction(WatchCursor cursor, long compactRevision, string? reason = null)
    {
        cursor.State = WatchState.Compacted;
        if (cursor.KnownToHub)
        {
            cursor.KnownToHub = false;
            Outbox.Add(new WatchHubCommand.Remove(cursor));
        }

        _queue.Add(WatchResponse.Compacted(cursor.Id, compactRevision, reason));
    }

    private void AddEvents(WatchCursor cursor, in WatchResponse response, long next)
    {
        cursor.AdvanceTo(next);
        cursor.SawEvent = true;
        if (cursor.Spec.Fragment)
        {
            _queue.AddFragmented(response);
        }
        else
        {
            _queue.Add(response);
        }
    }

    private static MemoryCost CostOf(WatchSpec spec) => MemoryCost.Watcher(spec.Range.Key.Length + (spec.Range.End?.Length ?? 0));

    private void Release(WatchSpec spec)
    {
        _client?.Release(CostOf(spec));
        _keys.Release(spec);
    }
}
