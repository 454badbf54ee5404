using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Simulation.Clients;
using Kv.Testing.History;

namespace Kv.Simulation.Checkers;

/// <summary>The changes of each revision, taken from the members' published states.</summary>
/// <remarks>
/// When a majority lost writes, clients cannot tell which writes survived. The members can, so the clients' histories are checked against the
/// members' states.
/// </remarks>
internal sealed class StoreHistory
{
    private readonly SortedDictionary<long, List<WatchEvent>> _changes = [];
    private readonly List<RevisionJump> _jumps = [];
    private long _upTo = 1;

    /// <summary>Whether the store has skipped revisions, because it may have lost writes.</summary>
    public bool HasJumps => _jumps.Count > 0;

    /// <summary>Renumbers the revisions so that none is skipped.</summary>
    public DenseRevisions Dense => new(_jumps);

    /// <summary>Adds the new changes of a published state.</summary>
    public void Take(MvccRoot root)
    {
        if (root.CurrentRevision <= _upTo)
        {
            return;
        }

        foreach (var change in root.ReadHistory(_upTo + 1, int.MaxValue, long.MaxValue))
        {
            if (!_changes.TryGetValue(change.ModRevision, out var events))
            {
                _changes.Add(change.ModRevision, events = []);
            }

            events.Add(new WatchEvent(change.IsTombstone, KvMessages.Of(change), Previous: null));
        }

        _jumps.AddRange(root.Skipped.Jumps.Where(jump => jump.To > _upTo));
        _upTo = root.CurrentRevision;
    }

    /// <summary>Forgets everything after a revision, as it is lost and other changes may replace it.</summary>
    public void Forget(long after)
    {
        foreach (var revision in _changes.Keys.Where(revision => revision > after).ToList())
        {
            _changes.Remove(revision);
        }

        _jumps.RemoveAll(jump => jump.To > after);
        _upTo = Math.Min(_upTo, after);
    }

    /// <summary>Returns the history as a watcher of all keys would have seen it, with <see cref="Dense"/> revisions.</summary>
    /// <param name="at">When the history was read.</param>
    public WatchLog AsWatch(Moment at)
    {
        var watch = new WatchLog("members", "\0", "\0");
        var (next, dense) = (0L, Dense);
        foreach (var (stored, events) in _changes)
        {
            var revision = dense.Of(stored);
            if (revision != next)
            {
                // The revisions in between were compacted before any member published them.
                if (next > 0)
                {
                    watch.Compacted(revision - 1);
                }

                watch.Open("members", revision);
            }

            watch.Add(new WatchBatch(at, revision, [.. events.Select(change => change with { Now = dense.Of(change.Now) })]));
            next = revision + 1;
        }

        return watch;
    }
}
