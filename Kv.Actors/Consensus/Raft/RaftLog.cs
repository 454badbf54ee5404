using static Kv.Actors.Raft.RaftBugException;

namespace Kv.Actors.Raft;

/// <summary>The log in memory since the last compaction, with its committed, applied and durable indexes.</summary>
/// <remarks>
/// <code>
///  base      applied   applying   committed      last
///   │           │          │          │            │
///   ▼ first     ▼          ▼          ▼            ▼
///   · [e] [e]  [e]  [e]   [e]  [e]   [e]  [e] [e] [e]
///                                      ▲    ▲
///                                   stable  handed
/// </code>
/// <c>applied ≤ applying ≤ committed ≤ last</c> and <c>stable ≤ handed ≤ last</c>. Handed entries are on their way to the
/// journal, stable ones are in it. Other members' disks can commit an entry, so even <c>applied</c> may be beyond <c>stable</c>. The base is the last entry a
/// snapshot has replaced: only its term is kept. Entries sit in a ring, so appending and compacting cost nothing per entry kept.
/// </remarks>
public sealed class RaftLog
{
    private Entry[] _ring = new Entry[64];
    private int _head;
    private int _count;
    private LogSlice _cached;
    private long _unhandedBytes;
    private long _handedBytes;
    private readonly List<ulong> _confChanges = [];        // indexes of the membership changes in the log, ascending

    /// <summary>The last compacted index; 0 if none.</summary>
    public ulong BaseIndex { get; private set; }

    /// <summary>The term of <see cref="BaseIndex"/>.</summary>
    public ulong BaseTerm { get; private set; }

    /// <summary>Index of the first entry in memory, if there is one.</summary>
    public ulong FirstIndex => BaseIndex + 1;

    /// <summary>Index of the last entry, or <see cref="BaseIndex"/>.</summary>
    public ulong LastIndex => BaseIndex + (ulong)_count;

    /// <summary>The term of <see cref="LastIndex"/>.</summary>
    public ulong LastTerm => _count == 0 ? BaseTerm : EntryAt(_count - 1).Term;

    /// <summary>The elections that the entries come from, those before <see cref="BaseIndex"/> included.</summary>
    public TermHistory Terms { get; private set; } = TermHistory.Empty;

    /// <summary>Highest index known to be on a quorum; never falls.</summary>
    public ulong Committed { get; private set; }

    /// <summary>Highest index handed out to be applied.</summary>
    public ulong Applying { get; private set; }

    /// <summary>Highest index reported applied.</summary>
    public ulong Applied { get; private set; }

    /// <summary>Highest index that is durable on this node.</summary>
    public ulong Stable { get; private set; }

    /// <summary>The term of <see cref="Stable"/>.</summary>
    public ulong StableTerm => Stable == BaseIndex ? BaseTerm : this[Stable].Term;

    /// <summary>Highest index handed out to be made durable.</summary>
    public ulong Handed { get; private set; }

    /// <summary>Number of bytes handed out to be applied and not reported applied.</summary>
    public long UnappliedBytes { get; private set; }

    /// <summary>Bytes of the entries that are not durable yet. Truncated entries count until the next write has ended.</summary>
    internal long UnsyncedBytes => _unhandedBytes + _handedBytes;

    /// <summary>Bytes of the entries after <see cref="Applied"/>.</summary>
    internal long BacklogBytes { get; private set; }

    /// <summary>The newest snapshot this node can send.</summary>
    public SnapshotMeta Snapshot { get; private set; } = SnapshotMeta.Empty;

    /// <summary>A leader's snapshot that has replaced the log and is not durable yet.</summary>
    public SnapshotMeta? PendingSnapshot { get; private set; }

    /// <summary>Whether there are entries to hand to the journal.</summary>
    public bool HasUnhanded => Handed < LastIndex;

    /// <summary>Returns the term of an entry; false if the entry is compacted or not there yet.</summary>
    public bool TryTerm(ulong index, out ulong term)
    {
        term = 0;
        if (index < BaseIndex || index > LastIndex)
        {
            return false;
        }

        term = index == BaseIndex ? BaseTerm : this[index].Term;
        return true;
    }

    /// <summary>Whether the log has an entry with this index and term.</summary>
    public bool Matches(ulong index, ulong term) => TryTerm(index, out var own) && own == term;

    /// <summary>Whether the log has an entry with this index and term from this election. An unknown election (0) matches.</summary>
    public bool Matches(ulong index, ulong term, ulong election) =>
        Matches(index, term) && (election == 0 || Terms.ElectionAt(index) is var own && (own == 0 || own == election));

    /// <summary>Whether the log has the same entry as a leader.</summary>
    public bool Has(Entry entry) =>
        Matches(entry.Index, entry.Term, entry.Type == EntryType.TermStart ? TermHistory.From(entry).Election : 0);

    /// <summary>An entry between <see cref="FirstIndex"/> and <see cref="LastIndex"/>.</summary>
    public Entry this[ulong index]
    {
        get
        {
            Assert(index > BaseIndex && index <= LastIndex, $"entry {index} is outside the log {FirstIndex}..{LastIndex}");
            return EntryAt((int)(index - FirstIndex));
        }
    }

    /// <summary>Whether a log that ends in (index, term) holds everything this one may have committed (Raft paper §5.4.1).</summary>
    public bool IsUpToDate(ulong index, ulong term) => term > LastTerm || (term == LastTerm && index >= LastIndex);

    /// <summary>Whether a log that ends in (index, term) holds more than this one.</summary>
    public bool IsBehind(ulong index, ulong term) => IsUpToDate(index, term) && (index != LastIndex || term != LastTerm);

    /// <summary>Adds the next entry.</summary>
    public void Append(Entry entry)
    {
        Assert(entry.Index == LastIndex + 1, $"entry {entry.Index} appended after {LastIndex}");
        Assert(entry.Term >= LastTerm, $"term {entry.Term} appended after term {LastTerm} at {LastIndex}");
        if (_count == _ring.Length)
        {
            Resize(_ring.Length * 2);
        }

        _ring[(_head + _count) & (_ring.Length - 1)] = entry;
        _count++;
        _unhandedBytes += entry.Size;
        BacklogBytes += entry.Size;
        if (entry.IsConfChange)
        {
            _confChanges.Add(entry.Index);
        }

        if (entry.Type == EntryType.TermStart)
        {
            Terms = Terms.With(TermHistory.From(entry));
        }
    }

    /// <summary>Returns the first membership change among committed entries beyond <paramref name="index"/>; 0 if there is none.</summary>
    /// <remarks>Costs nothing while there is none: the log knows where its changes are.</remarks>
    public ulong FirstCommittedConfChange(ulong index)
    {
        var found = 0UL;
        for (var i = _confChanges.Count - 1; i >= 0 && _confChanges[i] > index; i--)
        {
            if (_confChanges[i] <= Committed)
            {
                found = _confChanges[i];
            }
        }

        return found;
    }

    /// <summary>Handles a leader's append: removes a conflicting suffix, adds new entries, and raises the commit index.</summary>
    /// <param name="prevIndex">The entry before the first, at or above the commit index.</param>
    /// <param name="prevTerm">Term of that entry.</param>
    /// <param name="prevElection">The election that it comes from.</param>
    /// <param name="entries">The entries after it.</param>
    /// <param name="commit">The leader's commit index.</param>
    /// <param name="lastNew">The last entry now known to match the leader's log.</param>
    /// <returns>False if the entry before is missing or different: nothing has changed.</returns>
    public bool TryAppend(ulong prevIndex, ulong prevTerm, ulong prevElection, LogSlice entries, ulong commit, out ulong lastNew)
    {
        lastNew = prevIndex + (ulong)entries.Count;
        if (!Matches(prevIndex, prevTerm, prevElection))
        {
            return false;
        }

        var position = 0;
        while (position < entries.Count && Has(entries[position]))
        {
            position++;
        }

        if (position < entries.Count)
        {
            var from = entries[position].Index;
            Assert(from == prevIndex + (ulong)position + 1, $"entries after {prevIndex} have a gap at {from}");
            Assert(from > Committed, $"entry {from} conflicts with one committed up to {Committed}");
            TruncateFrom(from);
            for (; position < entries.Count; position++)
            {
                Append(entries[position]);
            }
        }

        CommitTo(Math.Min(commit, lastNew));
        return true;
    }

    /// <summary>Removes an entry and all after it; they must not be committed.</summary>
    public void TruncateFrom(ulong index)
    {
        if (index > LastIndex)
        {
            return;
        }

        Assert(index > Committed && index > BaseIndex, $"truncation from {index} would remove entries committed up to {Committed}");
        while (LastIndex >= index)
        {
            _count--;
            BacklogBytes -= EntryAt(_count).Size;
            _ring[(_head + _count) & (_ring.Length - 1)] = null!;
        }

        _confChanges.RemoveAll(at => at >= index);
        Terms = Terms.Before(index);
        Handed = Math.Min(Handed, LastIndex);
        Stable = Math.Min(Stable, LastIndex);
        if (_cached.LastIndex >= index)
        {
            _cached = default;
        }
    }

    /// <summary>
    /// Finds the highest entry at or below <paramref name="index"/> whose term is at most <paramref name="term"/>. Above it, logs
    /// that have that term at that index cannot match (backtracking by terms, thesis §5.3).
    /// </summary>
    /// <returns>The index, with its term or 0 if it is compacted or not here.</returns>
    public (ulong Index, ulong Term) FindConflictByTerm(ulong index, ulong term)
    {
        for (; index > 0; index--)
        {
            if (!TryTerm(index, out var own))
            {
                return (index, 0);
            }

            if (own <= term)
            {
                return (index, own);
            }
        }

        return (0, 0);
    }

    /// <summary>Raises the commit index; a lower one has no effect.</summary>
    public void CommitTo(ulong index)
    {
        if (index <= Committed)
        {
            return;
        }

        Assert(index <= LastIndex, $"commit {index} beyond the last entry {LastIndex}: was the log lost or cut?");
        Committed = index;
    }

    /// <summary>Copies the entries from <paramref name="from"/> to <paramref name="to"/>, both included.</summary>
    public LogSlice Slice(ulong from, ulong to)
    {
        if (from > to)
        {
            return default;
        }

        Assert(from > BaseIndex && to <= LastIndex, $"slice {from}..{to} is outside the log {FirstIndex}..{LastIndex}");
        // The journal, each follower and the state machine ask for nearly the same range in turn, so they share the last array.
        if (_cached.Count > 0 && from >= _cached.FirstIndex && to <= _cached.LastIndex)
        {
            return _cached.Slice((int)(from - _cached.FirstIndex), (int)(to - from + 1));
        }

        var items = new Entry[checked((int)(to - from + 1))];
        var start = (_head + (int)(from - FirstIndex)) & (_ring.Length - 1);
        var first = Math.Min(items.Length, _ring.Length - start);
        Array.Copy(_ring, start, items, 0, first);
        Array.Copy(_ring, 0, items, first, items.Length - first);
        return _cached = new LogSlice(items, 0, items.Length);
    }

    /// <summary>
    /// Returns as many entries from <paramref name="from"/> up to <paramref name="to"/> as fit into the size limit, and at least one if there is any.
    /// </summary>
    public LogSlice Slice(ulong from, ulong to, long maxBytes)
    {
        if (from > to)
        {
            return default;
        }

        var last = from;
        var bytes = (long)this[from].Size;
        while (last < to && (bytes += this[last + 1].Size) <= maxBytes)
        {
            last++;
        }

        return Slice(from, last);
    }

    /// <summary>Hands out the entries that the journal has not been given.</summary>
    public LogSlice HandOut()
    {
        var slice = Slice(Handed + 1, LastIndex);
        Handed = LastIndex;
        (_handedBytes, _unhandedBytes) = (_handedBytes + _unhandedBytes, 0);
        return slice;
    }

    /// <summary>Records that the entries handed out are durable, except those removed since.</summary>
    public void HandedIsStable() => (Stable, _handedBytes) = (Handed, 0);

    /// <summary>Whether committed entries may be handed out to be applied, given the budget for unapplied bytes.</summary>
    public bool CanApply(long maxUnappliedBytes) =>
        PendingSnapshot is null && Applying < Committed && (UnappliedBytes < maxUnappliedBytes || Applying == Applied);

    /// <summary>Hands out committed entries within the budget, at least one.</summary>
    public LogSlice HandOutCommitted(long maxUnappliedBytes) => HandOutCommitted(maxUnappliedBytes, Committed);

    /// <summary>Hands out committed entries within the budget, up to <paramref name="last"/>.</summary>
    internal LogSlice HandOutCommitted(long maxUnappliedBytes, ulong last)
    {
        if (Applying >= last || !CanApply(maxUnappliedBytes))
        {
            return default;
        }

        var slice = Slice(Applying + 1, Math.Min(last, Committed), maxUnappliedBytes - UnappliedBytes);
        foreach (var entry in slice)
        {
            UnappliedBytes += entry.Size;
        }

        Applying = slice.LastIndex;
        return slice;
    }

    /// <summary>Raises the applied index; an older report has no effect.</summary>
    public void AppliedTo(ulong index)
    {
        if (index <= Applied)
        {
            return;
        }

        Assert(index <= Applying, $"applied {index}, but only {Applying} was handed out");
        // At or below the base index, a leader's snapshot has replaced the entries that were being applied.
        var bytes = index > BaseIndex ? SizeOf(Applied + 1, index) : 0;
        UnappliedBytes -= bytes;
        BacklogBytes -= bytes;
        Applied = index;
    }

    /// <summary>Records the newest snapshot that can be sent; an older one has no effect.</summary>
    public void SnapshotTaken(SnapshotMeta meta)
    {
        if (meta.Index <= Snapshot.Index)
        {
            return;
        }

        Assert(meta.Index <= Applied, $"snapshot at {meta.Index}, but applied only to {Applied}");
        Snapshot = meta with { Terms = Terms.Before(meta.Index + 1) };
    }

    /// <summary>Drops entries up to <paramref name="index"/>, which a snapshot must contain.</summary>
    public void Compact(ulong index)
    {
        if (index <= BaseIndex)
        {
            return;
        }

        Assert(index <= Snapshot.Index, $"compaction to {index} without a snapshot beyond {Snapshot.Index}");
        Assert(index <= Math.Min(Applied, Stable), $"compaction to {index}, but applied {Applied} and stable {Stable}");
        BaseTerm = this[index].Term;
        var drop = (int)(index - BaseIndex);
        for (var i = 0; i < drop; i++)
        {
            _ring[(_head + i) & (_ring.Length - 1)] = null!;
        }

        _head = (_head + drop) & (_ring.Length - 1);
        _count -= drop;
        BaseIndex = index;
        _confChanges.RemoveAll(at => at <= index);
        _cached = default;
        // Free memory that only a burst has needed.
        if (_ring.Length > 1024 && _count < _ring.Length / 8)
        {
            Resize(_ring.Length / 4);
        }
    }

    /// <summary>Replaces the whole log by a leader's snapshot. It is durable once <see cref="SnapshotIsStable"/> is called.</summary>
    public void Install(SnapshotMeta meta)
    {
        Assert(meta.Index > Committed, $"snapshot at {meta.Index} is behind the commit {Committed}");
        Reset(meta);
        PendingSnapshot = meta;
    }

    /// <summary>Records that a leader's snapshot is durable and about to be loaded; a newer one stays pending.</summary>
    public void SnapshotIsStable(SnapshotMeta meta)
    {
        Applying = Applied = meta.Index;
        UnappliedBytes = 0;
        if (ReferenceEquals(PendingSnapshot, meta))
        {
            PendingSnapshot = null;
            Snapshot = meta;
        }
    }

    /// <summary>Restores the log as a durable snapshot left it.</summary>
    internal void Recover(SnapshotMeta meta)
    {
        Reset(meta);
        Snapshot = meta;
        Applying = Applied = meta.Index;
        UnappliedBytes = 0;
    }

    /// <summary>Restores entries from the journal, which replace any that start at the same index.</summary>
    internal void Recover(LogSlice entries)
    {
        if (entries.Count == 0)
        {
            return;
        }

        // A checkpoint may be newer than the events replayed after it. Skip the entries that it covers.
        var skip = entries.FirstIndex > BaseIndex ? 0 : (int)Math.Min(BaseIndex - entries.FirstIndex + 1, (ulong)entries.Count);
        entries = entries.Slice(skip, entries.Count - skip);
        if (entries.Count == 0)
        {
            return;
        }

        Assert(entries.FirstIndex <= LastIndex + 1, $"the journal has a gap: {entries.FirstIndex} follows {LastIndex}");
        TruncateFrom(entries.FirstIndex);
        foreach (var entry in entries)
        {
            Append(entry);
        }

        Stable = Handed = LastIndex;
        _unhandedBytes = 0;
    }

    /// <summary>Records during recovery that the state machine already contains entries up to <paramref name="applied"/>.</summary>
    internal void RecoverApplied(ulong applied)
    {
        Assert(applied >= Applied && applied <= Committed, $"applied {applied} is outside {Applied}..{Committed}");
        BacklogBytes -= SizeOf(Applied + 1, applied);
        Applying = Applied = applied;
    }

    private long SizeOf(ulong first, ulong last)
    {
        var bytes = 0L;
        for (var index = first; index <= last; index++)
        {
            bytes += this[index].Size;
        }

        return bytes;
    }

    private void Reset(SnapshotMeta meta)
    {
        Array.Clear(_ring);
        _head = _count = 0;
        BacklogBytes = _unhandedBytes = _handedBytes = 0;
        _confChanges.Clear();
        _cached = default;
        BaseIndex = Stable = Handed = meta.Index;
        BaseTerm = meta.Term;
        Terms = meta.Terms.Before(meta.Index + 1);
        Committed = Math.Max(Committed, meta.Index);
    }

    private Entry EntryAt(int position) => _ring[(_head + position) & (_ring.Length - 1)];

    private void Resize(int length)
    {
        var ring = new Entry[length];
        for (var i = 0; i < _count; i++)
        {
            ring[i] = EntryAt(i);
        }

        (_ring, _head) = (ring, 0);
    }
}
