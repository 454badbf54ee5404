using Kv.Actors.Model;
using static Kv.Actors.Raft.RaftBugException;

namespace Kv.Actors.Raft;

/// <summary>Raft as a function of its inputs: no clock, no I/O, no threads.</summary>
/// <remarks>
/// Inputs are <see cref="Step"/>, <see cref="Tick"/>, <see cref="Propose(ReadOnlyMemory{byte})"/> and similar methods. The output is <see cref="Ready"/>, one
/// batch at a time, acknowledged by <see cref="Advance"/>. Inputs may arrive while a batch is in flight. Their output goes into the next batch, unless
/// <see cref="TakeEarly"/>, <see cref="TakeReads"/> or <see cref="TakeCommitted"/> takes it first. To use it: construct it, <see cref="Replay"/> the journal or
/// <see cref="Bootstrap"/> a new cluster, and call <see cref="Start"/>. Not thread-safe.
/// </remarks>
public sealed partial class RaftCore
{
    private readonly RaftConfig _config;
    private readonly RaftLog _log;
    private readonly Prng _random;
    private readonly ProgressTracker _peers;
    private readonly ulong _id;
    private readonly List<ReadState> _answeredReads = [];
    private List<RaftMessage> _early = [];
    private List<RaftMessage> _late = [];
    private Ready? _inFlight;
    private HardState _written;
    private HardState _durable;
    private SoftState _toldSoft;
    private bool _started;
    private int _electionElapsed;
    private int _heartbeatElapsed;

    /// <summary>Creates a node without any history.</summary>
    /// <param name="config">The settings, which are validated.</param>
    /// <param name="random">For election timeouts.</param>
    /// <exception cref="ArgumentException">A setting is out of bounds.</exception>
    public RaftCore(RaftConfig config, Prng random)
        : this(config, new RaftLog(), random)
    {
    }

    /// <summary>Creates a node on a given log, which nothing else may use.</summary>
    /// <exception cref="ArgumentException">A setting is out of bounds.</exception>
    public RaftCore(RaftConfig config, RaftLog log, Prng random)
    {
        config.Validate();
        (_config, _log, _random, _id) = (config, log, random, config.Id);
        _peers = new ProgressTracker(config);
    }

    /// <summary>This node's id.</summary>
    public ulong Id => _id;

    /// <summary>The current role.</summary>
    public Role Role { get; private set; }

    /// <summary>Latest term seen.</summary>
    public ulong Term { get; private set; }

    /// <summary>The node voted for in this term.</summary>
    public ulong Vote { get; private set; }

    /// <summary>The current leader; <see cref="RaftConfig.None"/> if unknown.</summary>
    public ulong Leader { get; private set; }

    /// <summary>The configuration in effect: that of the last applied change.</summary>
    public ConfState ConfState => _peers.Conf;

    /// <summary>The log, for reading.</summary>
    public RaftLog Log => _log;

    /// <summary>Term, vote and commit index, durable or not.</summary>
    public HardState HardState => new(Term, Vote, _log.Committed);

    /// <summary>Whether <see cref="TakeReady"/> has anything to return; false while a batch is unacknowledged.</summary>
    public bool HasReady => _inFlight is null && _started
        && (_early.Count > 0 || _late.Count > 0 || _log.HasUnhanded || _log.PendingSnapshot is not null
            || _answeredReads.Count > 0 || _broadcastAppend || _reads.HasUnsealed || MustWriteHardState || SoftChanged
            || _log.CanApply(_config.MaxUnappliedBytes));

    /// <summary>
    /// Whether the hard state must be written. The commit index is only a hint, except where it decides the membership: removed members leave once they learn
    /// of the commit, and nodes that lost that commit in a power failure would count them as members forever.
    /// </summary>
    private bool MustWriteHardState =>
        Term != _written.Term || Vote != _written.Vote || _log.FirstCommittedConfChange(_written.Commit) > 0
        || (WritesEveryCommit && _log.Committed > _written.Commit);

    /// <summary>Whether a new commit index is written even without entries. A node that stops sets this, so that its next start applies as much.</summary>
    internal bool WritesEveryCommit { get; set; }

    /// <summary>The commit index that may be sent to other nodes. It excludes a membership change until this node has made its commit durable.</summary>
    private ulong SendableCommit => _log.FirstCommittedConfChange(_durable.Commit) is > 0 and var change ? change - 1 : _log.Committed;

    /// <summary>Whether so many entries wait for the disk that this node must not get further ahead of it. This bounds the log in memory.</summary>
    private bool IsDiskBehind => _log.UnsyncedBytes > _config.MaxUnsyncedBytes;

    private bool SoftChanged => _toldSoft != new SoftState(Role, Leader);

    private bool IsPromotable => _log.PendingSnapshot is null && _peers.Find(_id) is { IsLearner: false };

    /// <summary>
    /// Processes a message from another node. A message that is not for this node, or answers a node it does not know, is dropped;
    /// so is one that contradicts this node's state, which <see cref="TakeContradictions"/> reports.
    /// </summary>
    public void Step(RaftMessage message)
    {
        Assert(_started, $"node {_id} was not started");
        if (message.To != _id || message.From == _id || message.From == RaftConfig.None)
        {
            return;
        }

        if (IsContradiction(message))
        {
            return;
        }

        if (message is RaftMessage.VoteReply reply)
        {
            NoteLateVote(reply);
        }

        if (!AcceptTerm(message))
        {
            return;              // stale, or a vote that must not move our term
        }

        if (message is RaftMessage.VoteRequest vote)
        {
            LearnCommit(vote.Commit, vote.CommitTerm, vote.CommitElection);
            AnswerVote(vote);
            return;
        }

        switch (Role)
        {
            case Role.Leader: StepLeader(message); break;
            case Role.Follower: StepFollower(message); break;
            default: StepCandidate(message); break;
        }
    }

    /// <summary>Advances the node's clock by one tick. Elections, heartbeats and the quorum check count ticks, never seconds.</summary>
    public void Tick()
    {
        Assert(_started, $"node {_id} was not started");
        _electionElapsed++;
        if (Role == Role.Leader)
        {
            TickLeader();
        }
        else
        {
            TickElection();
        }
    }

    /// <summary>Takes the next batch of work. One at a time: <see cref="Advance"/> must acknowledge it before the next.</summary>
    /// <remarks>Allocates one array for each kind of output in the batch, and nothing per entry beyond its slot in a slice.</remarks>
    public Ready TakeReady()
    {
        Assert(_started && _inFlight is null, $"node {_id} was asked for a batch while one is in flight or before it was started");
        Flush();
        if (Role == Role.Leader && _log.FirstCommittedConfChange(_written.Commit) > 0)
        {
            TellCommitLate();
        }

        var snapshot = _log.PendingSnapshot;
        var ready = new Ready
        {
            Events = TakeEvents(snapshot),
            Early = _early.Count == 0 ? [] : Swap(ref _early),
            Late = _late.Count == 0 ? [] : Swap(ref _late),
            Committed = _log.HandOutCommitted(_config.MaxUnappliedBytes),
            Reads = TakeReads(),
            Snapshot = snapshot,
            Soft = SoftChanged ? new SoftState(Role, Leader) : null,
            SelfVoteTerm = _selfVoteTerm,
        };
        _toldSoft = new SoftState(Role, Leader);
        _selfVoteTerm = 0;
        _inFlight = ready;
        return ready;
    }

    /// <summary>Takes only the messages that may be sent at once, even while a batch is unacknowledged: heartbeats need not wait for a slow disk.</summary>
    public IReadOnlyList<RaftMessage> TakeEarly()
    {
        Flush();
        return _early.Count == 0 ? [] : Swap(ref _early);
    }

    /// <summary>Takes the committed entries that may be applied at once, even while a batch is unacknowledged and before they are on this disk.</summary>
    /// <param name="onlyDurable">Whether to leave out the entries that are not on this disk, so that the log catches up for a checkpoint.</param>
    /// <remarks>
    /// A committed entry is on the disks of a quorum, so this node gets it again if it loses its own copy. A membership change waits until its commit is
    /// durable here. The entries that are left out come with a later <see cref="Ready"/>.
    /// </remarks>
    internal LogSlice TakeCommitted(bool onlyDurable = false)
    {
        if (_inFlight is { Snapshot: not null } or { Committed.Count: > 0 })
        {
            return default;                            // the batch's own snapshot and entries are applied first
        }

        return _log.HandOutCommitted(_config.MaxUnappliedBytes, onlyDurable || IsDiskBehind ? Math.Min(SendableCommit, _log.Stable) : SendableCommit);
    }

    /// <summary>Takes only the confirmed reads, even while a batch is unacknowledged.</summary>
    public IReadOnlyList<ReadState> TakeReads()
    {
        if (_answeredReads.Count == 0)
        {
            return [];
        }

        ReadState[] reads = [.. _answeredReads];
        _answeredReads.Clear();
        return reads;
    }

    /// <summary>
    /// Acknowledges a batch: it is durable, its messages are sent and its entries handed over. The node's own votes and appends
    /// count from now on.
    /// </summary>
    /// <param name="done">The batch in flight.</param>
    public void Advance(Ready done)
    {
        Assert(ReferenceEquals(done, _inFlight), $"node {_id}: the acknowledged batch is not the one in flight");
        _inFlight = null;
        if (done.Snapshot is not null)
        {
            _log.SnapshotIsStable(done.Snapshot);
        }

        _log.HandedIsStable();
        EndCatchingUpForVote();
        RememberCommit();
        if (done.SelfVoteTerm == Term && Role == Role.Candidate)
        {
            CountVote(_id, granted: true);
        }
        else if (Role == Role.Leader)
        {
            AcknowledgeOwnLog();
            _broadcastAppend |= done.MustSync && AnyNeedsDurable();
        }
        else
        {
            CommitWithLeader();
        }
    }

    /// <summary>Records that the state machine has applied everything up to <paramref name="index"/>; an older report has no effect.</summary>
    /// <remarks>Membership changes up to there must have been given to <see cref="ApplyConfChange(ulong, ConfChangeV2)"/> or refused before.</remarks>
    public void Applied(ulong index)
    {
        _log.AppliedTo(index);
        LeaveJointIfDue();
        AcknowledgeDelayed();
    }

    /// <summary>Records a durable snapshot of this node's state machine, which can be sent to followers that lag.</summary>
    public void SnapshotTaken(SnapshotMeta meta)
    {
        _log.SnapshotTaken(meta);
        SnapshotWanted = false;
    }

    /// <summary>Drops entries up to <paramref name="index"/>, which must be applied and held by a snapshot.</summary>
    public void Compact(ulong index) => _log.Compact(index);

    /// <summary>Creates a checkpoint of everything that a restart needs besides the state machine as of <paramref name="meta"/>.</summary>
    /// <param name="meta">The snapshot of the state machine; its index must be in the log, and applied.</param>
    /// <remarks>
    /// Call it with no batch in flight, or store it after that batch. Entries that have not been in a batch yet are excluded: they may reach the journal as
    /// several events, and a crash after the first would leave a log that ends before the checkpoint's commit index.
    /// </remarks>
    public RaftEvent.Checkpoint Checkpoint(SnapshotMeta meta)
    {
        Assert(_log.Matches(meta.Index, meta.Term), $"snapshot {meta.Term}/{meta.Index} does not match the log");
        Assert(meta.Index <= _log.Applied, $"snapshot at {meta.Index}, but applied only to {_log.Applied}");
        Assert(meta.Index <= _log.Handed, $"snapshot at {meta.Index}, but the journal has entries only to {_log.Handed}");
        return new RaftEvent.Checkpoint(
            meta with { Terms = _log.Terms.Before(meta.Index + 1) }, HardState with { Commit = Math.Min(_log.Committed, _log.Handed) },
            _log.Slice(meta.Index + 1, _log.Handed));
    }

    /// <summary>Returns the node's state for a status page. Allocates; not for hot paths.</summary>
    public RaftStatus Status()
    {
        var progress = new List<string>();
        if (Role == Role.Leader)
        {
            foreach (var peer in _peers.All)
            {
                progress.Add(peer.ToString());
            }
        }

        return new RaftStatus(_id, Role, Term, Vote, Leader, _transferTarget, _log.Committed, _log.Applied, _log.FirstIndex,
            _log.LastIndex, _peers.Conf, progress);
    }

    /// <summary>Returns a leader's view of a member; null if this node is not the leader or the id is not a member.</summary>
    public Progress? ProgressOf(ulong id) => Role == Role.Leader ? _peers.Find(id) : null;

    private void BecomeFollower(ulong term, ulong leader)
    {
        Reset(term);
        Leader = leader;
        Role = Role.Follower;
    }

    private void Reset(ulong term)
    {
        if (term != Term)
        {
            Term = term;
            Vote = RaftConfig.None;
        }

        Leader = RaftConfig.None;
        _electionElapsed = _heartbeatElapsed = 0;
        ElectionTimeoutTicks = DrawElectionTimeout();
        _transferTarget = RaftConfig.None;
        _selfVoteTerm = 0;
        _broadcastAppend = false;
        SnapshotWanted = false;
        _pendingConfIndex = 0;
        _reads.Clear();
        _earlyReads.Clear();
        _highestSentDurable = _sentBeforeRestart = 0;
        ForgetLeaderLog();
        _peers.ResetVotes();
        foreach (var peer in _peers.All)
        {
            peer.Reset(match: peer.Id == _id ? _log.Stable : 0, next: _log.LastIndex + 1);
        }
    }

    private List<RaftEvent> TakeEvents(SnapshotMeta? snapshot)
    {
        var hasEntries = _log.HasUnhanded;
        if (snapshot is null && !hasEntries && !MustWriteHardState)
        {
            return [];
        }

        _written = HardState;
        if (snapshot is null && !hasEntries)
        {
            return [new RaftEvent.HardStateChanged(_written)];
        }

        // If only the first of several events survives a crash, its commit index must not be beyond the end of the log.
        var events = new List<RaftEvent>(1);
        if (snapshot is not null)
        {
            events.Add(new RaftEvent.SnapshotInstalled(snapshot, _written with { Commit = snapshot.Index }));
        }

        for (var rest = hasEntries ? _log.HandOut() : default; rest.Count > 0;)
        {
            var entries = rest.Slice(0, CountWithin(_config.MaxEventBytes, rest));
            events.Add(new RaftEvent.Appended(entries, _written with { Commit = Math.Min(_written.Commit, entries.LastIndex) }));
            rest = rest.Slice(entries.Count, rest.Count - entries.Count);
        }

        return events;
    }

    /// <summary>Counts the first entries that together are within a size; at least one.</summary>
    private static int CountWithin(long maxBytes, LogSlice entries)
    {
        var (count, bytes) = (1, (long)entries[0].Size);
        while (count < entries.Count && (bytes += entries[count].Size) <= maxBytes)
        {
            count++;
        }

        return count;
    }

    /// <summary>Records that the last write is durable: commits that waited for a membership change to become durable may be sent.</summary>
    private void RememberCommit()
    {
        var heldBack = SendableCommit < _log.Committed;
        _durable = _written;
        _broadcastAppend |= heldBack && Role == Role.Leader && _peers.HasOthers && SendableCommit > _durable.Commit;
    }

    /// <summary>Creates the messages that were deferred, so that one message covers several inputs.</summary>
    private void Flush()
    {
        if (Role != Role.Leader)
        {
            return;
        }

        if (_reads.HasUnsealed)
        {
            BroadcastHeartbeat(isForReads: true);
        }

        if (!_broadcastAppend)
        {
            return;
        }

        _broadcastAppend = false;
        foreach (var peer in _peers.All)
        {
            if (peer.Id == _id)
            {
                continue;
            }

            if (SendAppend(peer, evenIfEmpty: NeedsCommit(peer) || NeedsDurable(peer)) && peer.State == ProgressState.Replicate)
            {
                SendAllAppends(peer);
            }
        }
    }

    private void SendEarly(RaftMessage message)
    {
        message.Incarnation = _config.Incarnation;
        _early.Add(message);
    }

    private void SendLate(RaftMessage message)
    {
        message.Incarnation = _config.Incarnation;
        _late.Add(message);
    }

    private static List<RaftMessage> Swap(ref List<RaftMessage> messages)
    {
        var taken = messages;
        messages = [];
        return taken;
    }
}
