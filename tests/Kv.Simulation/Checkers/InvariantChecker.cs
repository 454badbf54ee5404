using Kv.Actors.Mvcc;
using Kv.Actors.Raft;
using Kv.Actors.State;
using Kv.Persistence.Bolt;
using Kv.Simulation.Machines;
using Kv.Testing.Bolt;
using Kv.Testing.Raft;

namespace Kv.Simulation.Checkers;

/// <summary>Checks the invariants of every member, and between members, after each turn.</summary>
/// <remarks>
/// <see cref="RaftInvariants"/> has Raft's rules. The store's rules: the applied index never decreases while a process lives and changes together
/// with its effects (the root carries it), revisions never decrease, and members with the same applied index have the same state.
/// </remarks>
internal sealed class InvariantChecker
{
    /// <summary>The start of the message about a snapshot that lacks a write which its member has served.</summary>
    public const string OldSnapshotRule = "old snapshot";

    private readonly RaftInvariants _raft = new();
    private readonly DurabilityChecker _durability;
    private readonly DataLossChecker _loss = new();
    private readonly MajorityChecker _majority = new();
    private readonly SortedDictionary<ulong, ConfState?> _confs = [];
    private ulong _scanned;
    private ulong _applied;                                    // the highest index that any member has applied
    private int _lostEnds;
    private ulong? _contested;                                 // the commit index when a leader that lacked committed entries was last seen
    private ViolationException? _wrong;
    private readonly Dictionary<int, (SimProcess Process, StoreRoot Root)> _seen = [];
    private readonly Dictionary<(int Machine, ulong Member), ulong> _served = [];      // the highest index that any run has published
    private readonly Dictionary<ulong, (long Revision, uint Hash, ConfState Conf, int Machine)> _states = [];

    public InvariantChecker() => _durability = new DurabilityChecker((index, term) => index <= _raft.Committed && _raft.CommittedAt(index).Term == term);

    /// <summary>
    /// Called when a majority lost the end of the log and the cluster continued. The arguments are the new leader, the index and revision that
    /// certainly survive, and the first lost revision.
    /// </summary>
    public Action<ulong, ulong, long, long> LostEnd { get; set; } = static (_, _, _, _) => { };

    /// <summary>The surviving changes, by revision.</summary>
    public StoreHistory Changes { get; } = new();

    /// <summary>Checks linearizable reads as they are answered.</summary>
    public ReadChecker Reads { get; } = new();

    /// <summary>Highest index seen committed anywhere.</summary>
    public ulong Committed => _raft.Committed;

    /// <summary>Whether a leader lacks entries that a majority lost, and nothing was committed since. A member that has them may still win.</summary>
    private bool IsEndContested => _contested == Committed;

    /// <summary>Returns an entry up to <see cref="Committed"/>.</summary>
    public Entry CommittedAt(ulong index) => _raft.CommittedAt(index);

    /// <summary>Index of the last committed entry that a member has on disk.</summary>
    public ulong HeldBy(RaftCore core) => LastCommittedIn(core.Log, core.Log.Stable);

    /// <summary>Records that a member's disk lost everything after an entry, including votes and terms.</summary>
    public void Forgot(ulong member, ulong kept)
    {
        _loss.Forgot(member, kept);
        _durability.Lost(member);
        _majority.Lost(member);
        ForgetServed(member);
    }

    /// <summary>Records that the volume of a member that was scaled away is deleted. Its successor may take its id from an outdated member list.</summary>
    public void Discarded(ulong member)
    {
        _durability.Lost(member);
        ForgetServed(member);
    }

    /// <summary>Returns the highest index that a member has served on a machine, in any run since its disk last lost data.</summary>
    public ulong ServedBy(SimMachine machine, ulong member) => _served.GetValueOrDefault((machine.Number, member));

    /// <summary>Records a violation that was found within a member's turn. It is thrown at the next check.</summary>
    public void Found(ViolationException? violation) => _wrong ??= violation;

    /// <summary>Whether a member has yet to get back what its disk lost.</summary>
    public bool HasForgotten(ulong member) => _loss.HasForgotten(member);

    /// <summary>Records that a member's lost data is there again, to the last vote.</summary>
    public void IsAsItWas(ulong member)
    {
        _loss.IsWhole(member);
        _durability.IsAsItWas(member);
    }

    /// <summary>Checks the member that has just had a turn.</summary>
    /// <exception cref="ViolationException">A rule is broken.</exception>
    public void Look(SimMachine machine)
    {
        if (_wrong is not null)
        {
            throw _wrong;
        }

        if (machine.Process is not { Raft: { } core } process)
        {
            return;
        }

        try
        {
            if (machine.RaftLooked != process)
            {
                machine.RaftLooked = process;
                machine.ConfLooked = null;
                _raft.Restarted(core.Id);
                _durability.Restarted(core);
                _loss.IsBack(core.Id, HeldBy(core));
                _majority.Restarted(machine, core.Id);
            }

            _majority.Look(machine, core.Id);
            if (machine.IsLeftBehind)
            {
                CheckLeftBehind(machine, core);
                return;
            }

            _raft.HasLostEnd = IsEndContested || (_lostEnds > 0 && machine.World.Machines.Any(static each => each.IsLeftBehind));
            CheckRaft(core);
            _durability.Look(core);
            if (_loss.HasForgotten(core.Id) && HeldBy(core) >= Committed)
            {
                HasCaughtUp(core);
            }

            CheckConf(machine, core);
            CheckApplied(machine, Math.Max(core.Log.Applying, process.Node?.PublishedState.Current.AppliedIndex ?? 0));
            MajorityChecker.CheckUnsynced(machine, core.Log, process.Node?.PublishedState.Current.AppliedIndex ?? 0);
        }
        catch (RaftBugException e)
        {
            throw new ViolationException(e.Message, e);
        }

        // The store writes computed values in its own turn. If the machine crashes there, no client sees the state, and its files cannot be read.
        if (process.Node is { } node && !machine.Disk.HasCrashed)
        {
            LookAt(machine, process, node.PublishedState.Current);
        }
    }

    /// <summary>
    /// Records a message that a member sends. A violation is thrown at the next check, because the sender would treat an exception here as its own
    /// failure.
    /// </summary>
    public void Sent(RaftMessage message, RaftCore? sender)
    {
        _durability.Asked(message);
        if (sender is null || _loss.MayHaveVotedTwice(sender.ConfState.Voters))
        {
            return;     // a majority does not remember its votes
        }

        try
        {
            _durability.Sent(message, sender);
            _raft.Sent(message);
        }
        catch (Exception e) when (e is RaftBugException or ViolationException)
        {
            _wrong ??= new ViolationException(e.Message, e);
        }
    }

    /// <summary>Checks a client's snapshot: it must be a valid file, with the state that the members had at its index.</summary>
    /// <param name="served"><see cref="ServedBy"/> at the time of the request. The snapshot must not be older.</param>
    /// <returns>Its index and revision, for display.</returns>
    public string Snapshot(string whose, byte[] file, ulong served)
    {
        using var reader = new BoltReader(BoltSource.From(file));
        if (BoltCheck.Check(reader) is { Count: > 0 } wrong)
        {
            throw new ViolationException($"{whose}: {string.Join("; ", wrong)}");
        }

        var store = new MvccStore();
        var metadata = EtcdSchema.Read(new BoltBucketSource(reader), store);
        var what = $"index {metadata.ConsistentIndex} revision {store.Root.CurrentRevision}";
        if (_lostEnds == 0 && metadata.ConsistentIndex < served)
        {
            throw new ViolationException($"{OldSnapshotRule}: {whose} has {what}, but that member has served index {served}");
        }

        var members = EtcdMetadataMapper.MembersOf(metadata);
        if (metadata.ConsistentIndex == 0 && store.Root.CurrentRevision == 1 && members.Count == 0)
        {
            return what;      // from a member that has not received anything yet
        }

        var hash = StateOf.Of(store.Root, metadata.Leases, members);
        if (_lostEnds > 0 && (!_states.TryGetValue(metadata.ConsistentIndex, out var kept) || kept.Hash != hash))
        {
            return $"{what}, possibly from lost log entries";
        }

        if (!_states.TryGetValue(metadata.ConsistentIndex, out var state))
        {
            throw new ViolationException($"{whose}: {what}, which no member ever had");
        }

        if (state.Revision != store.Root.CurrentRevision || state.Hash != hash)
        {
            throw new ViolationException($"{whose}: {what} with state {hash:x8}, n{state.Machine} was at revision {state.Revision} with state {state.Hash:x8}");
        }

        return what;
    }

    private void ForgetServed(ulong member)
    {
        foreach (var key in _served.Keys.Where(key => key.Member == member).ToList())
        {
            _served.Remove(key);
        }
    }

    /// <summary>
    /// Checks Raft's rules. If a leader breaks them because a majority lost entries or votes, its log becomes the reference. Lost entries are given up
    /// only when it commits others in their place, or a follower that forms a quorum with it does.
    /// </summary>
    private void CheckRaft(RaftCore core)
    {
        try
        {
            _raft.Check(core);
        }
        catch (RaftBugException)
        {
            var kept = LastCommittedIn(core.Log, core.Log.LastIndex);
            var isExplained = kept == Committed ? _loss.MayHaveVotedTwice(core.ConfState.Voters) : _loss.MayBeGone(kept + 1, core.ConfState.Voters);
            var isUndecided = kept < Committed && core.Log.Committed <= kept;
            if (isExplained && isUndecided && (core.Role == Role.Leader || IsEndContested))
            {
                _contested = Committed;
                return;
            }

            var commitsForLeader = core.Role == Role.Follower && core.Leader != RaftConfig.None && IsEndContested;
            if ((core.Role != Role.Leader && !commitsForLeader) || !isExplained)
            {
                throw;
            }

            GoOnFrom(core.Leader, kept);
            _raft.Check(core);
        }
    }

    private void GoOnFrom(ulong leader, ulong kept)
    {
        var (left, gone) = (1L, long.MaxValue);
        foreach (var (index, state) in _states)
        {
            if (index <= kept)
            {
                left = Math.Max(left, state.Revision);
            }
            else
            {
                gone = Math.Min(gone, state.Revision + 1);
            }
        }

        _contested = null;
        _raft.Forget(kept);
        _durability.Clear();
        (_scanned, _applied) = (Math.Min(_scanned, kept), Math.Min(_applied, kept));
        Reads.End();
        foreach (var index in _confs.Keys.Where(index => index > kept).ToList())
        {
            _confs.Remove(index);
        }

        foreach (var index in _states.Keys.Where(index => index > kept).ToList())
        {
            _states.Remove(index);
        }

        Changes.Forget(left);
        _lostEnds++;
        LostEnd(leader, kept, left, gone);
    }

    /// <summary>
    /// A member that still has the lost entries may keep them, but must not build on them. After a restart it may not know that they were committed,
    /// and then accepts the others' entries in their place, as after any restart.
    /// </summary>
    private void CheckLeftBehind(SimMachine machine, RaftCore core)
    {
        var (log, first) = (core.Log, machine.LeftBehindFrom + 1);
        if (log.PendingSnapshot is not null || (first > log.BaseIndex && first <= Math.Min(log.LastIndex, Committed) && IsCommitted(log[first])))
        {
            machine.IsBack();
        }
        else if (core.Log.Committed > machine.LeftBehindAt)
        {
            throw new ViolationException(
                $"diverged history: n{machine.Number} continues with log entries that a majority lost: "
                    + $"{machine.LeftBehindAt} to {core.Log.Committed}");
        }
    }

    /// <summary>
    /// Finds the last committed entry of a term. Where a majority lost its votes a term may have had two leaders, so the entries
    /// themselves are compared, and each is unique.
    /// </summary>
    private ulong LastCommittedIn(RaftLog log, ulong upTo)
    {
        var index = Math.Min(upTo, Committed);
        while (index > log.BaseIndex && !IsCommitted(log[index]))
        {
            index--;
        }

        return index;
    }

    private bool IsCommitted(Entry entry) =>
        _raft.CommittedAt(entry.Index) is var known && known.Term == entry.Term && known.Data.Span.SequenceEqual(entry.Data.Span);

    private void HasCaughtUp(RaftCore core)
    {
        _loss.HasAllEntries(core.Id);
        if (_durability.MayVoteTwice(core))
        {
            return;
        }

        _loss.IsWhole(core.Id);
        _durability.HasCaughtUp(core.Id);
    }

    /// <summary>A membership takes effect only once its change is committed and handed over, and is the same on all members.</summary>
    private void CheckConf(SimMachine machine, RaftCore core)
    {
        for (; _scanned < _raft.Committed; _scanned++)
        {
            if (_raft.CommittedAt(_scanned + 1).IsConfChange)
            {
                _confs.Add(_scanned + 1, null);
            }
        }

        if (machine.ConfLooked is { } looked && looked.Equals(core.ConfState))
        {
            return;
        }

        var (newest, passed) = (0UL, 0UL);
        var handedOver = Math.Max(core.Log.Applying, core.Log.PendingSnapshot?.Index ?? 0);     // a snapshot's membership is in force from its arrival
        foreach (var (index, state) in _confs)
        {
            if (index > handedOver)
            {
                break;
            }

            if (state is not null && index <= core.Log.Applied)
            {
                passed = index;      // refused changes leave none
            }

            newest = index;
        }

        foreach (var (index, state) in _confs)
        {
            if (index >= passed && index <= newest && core.ConfState.Equals(state))
            {
                machine.ConfLooked = core.ConfState;
                return;
            }
        }

        if (newest == 0 ? core.ConfState.Equals(ConfState.Empty) : _confs[newest] is null)
        {
            if (newest > 0)
            {
                _confs[newest] = core.ConfState;
            }

            machine.ConfLooked = core.ConfState;
            return;
        }

        throw new ViolationException(
            $"n{machine.Number} uses {core.ConfState}, but of the changes released for applying, up to {handedOver}, "
                + $"the newest at {newest} resulted in {_confs.GetValueOrDefault(newest)}");
    }

    /// <summary>Checks the entries that no member has applied before. An entry counts as applied once it is passed to the store.</summary>
    private void CheckApplied(SimMachine machine, ulong applied)
    {
        for (; _applied < Math.Min(applied, Committed); _applied++)
        {
            var entry = _raft.CommittedAt(_applied + 1);
            var (after, before) = ((ConfState?)null, (ConfState?)null);
            foreach (var (_, state) in _confs.TakeWhile(change => change.Key < entry.Index))
            {
                (after, before) = (state ?? after, after);     // a refused change has no state
            }

            // Each initial member creates the entries of term 1 from its configuration, so they cannot be lost.
            if (entry.Term > 1 && after is not null)
            {
                _majority.Applied(machine, entry, after, before ?? after);
            }
        }
    }

    private void LookAt(SimMachine machine, SimProcess process, StoreRoot root)
    {
        machine.World.Permissions?.Look(root);
        if (machine.Differs || root.Kv.IsReleased)
        {
            return;
        }

        if (_seen.TryGetValue(machine.Number, out var seen) && seen.Process == process)
        {
            if (ReferenceEquals(seen.Root, root))
            {
                return;
            }

            if (root.Kv.CompactRevision > seen.Root.Kv.CompactRevision)
            {
                machine.World.Compactions.Add(root.Kv.CompactRevision);    // no client knows of the leader's compactions
            }

            if (root.AppliedIndex < seen.Root.AppliedIndex)
            {
                throw new ViolationException($"n{machine.Number}: the applied index fell from {seen.Root.AppliedIndex} to {root.AppliedIndex}");
            }

            if (root.Kv.CurrentRevision < seen.Root.Kv.CurrentRevision)
            {
                throw new ViolationException($"n{machine.Number}: the revision fell from {seen.Root.Kv.CurrentRevision} to {root.Kv.CurrentRevision}");
            }

            if (root.Kv.CompactRevision < seen.Root.Kv.CompactRevision)
            {
                throw new ViolationException($"n{machine.Number}: the compact revision fell from {seen.Root.Kv.CompactRevision} to {root.Kv.CompactRevision}");
            }

            if (root.AppliedIndex == seen.Root.AppliedIndex)
            {
                _seen[machine.Number] = (process, root);
                return;                                    // a step of a compaction: history goes, the state stays
            }
        }

        _seen[machine.Number] = (process, root);
        if (root.AppliedIndex == 0)
        {
            return;
        }

        _served[(machine.Number, process.Self.Value)] = Math.Max(ServedBy(machine, process.Self.Value), root.AppliedIndex);
        Changes.Take(root.Kv);
        var hash = StateOf.Root(root, readsFiles: machine.DamagedFiles.Count == 0);
        if (!_states.TryAdd(root.AppliedIndex, (root.Kv.CurrentRevision, hash, root.ConfState, machine.Number)))
        {
            var other = _states[root.AppliedIndex];
            if (other.Revision != root.Kv.CurrentRevision || other.Hash != hash || !other.Conf.Equals(root.ConfState))
            {
                throw new ViolationException(
                    $"at index {root.AppliedIndex} n{machine.Number} is at revision {root.Kv.CurrentRevision} with state {hash:x8} and {root.ConfState}, "
                    + $"n{other.Machine} was at revision {other.Revision} with state {other.Hash:x8} and {other.Conf}");
            }
        }
    }
}
