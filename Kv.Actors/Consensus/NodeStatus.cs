using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Raft;
using Kv.Actors.State;

namespace Kv.Actors.Replication;

/// <summary>The current term, leader, role and indexes of this member, written by the Raft and store actors and read by any thread.</summary>
public sealed class NodeStatus
{
    private long _commit;
    private long _possibleCommit;
    private long _aloneSince;
    private long _applied;
    private long _servedBefore = -1;
    private long _leaseChanges;
    private long _leaderChanges;
    private long _ticked;
    private long _leaderSince;
    private long _writeTicks;
    private volatile Lineage _lineage = Lineage.None;
    private volatile Func<bool>? _isDataCurrent;
    private volatile RaftView _raft = new(0, RaftConfig.None, Role.Follower, IsSoleVoter: false, IsLearner: false);

    /// <summary>Creates the status of a member that has no leader yet.</summary>
    public NodeStatus(NodeId self, ClusterId cluster)
    {
        Self = self;
        Cluster = cluster;
    }

    /// <summary>This member's id.</summary>
    public NodeId Self { get; }

    /// <summary>The cluster's id.</summary>
    public ClusterId Cluster { get; }

    /// <summary>
    /// Whether the member may answer reads from its own state. False while it has yet to get the cluster's data, or its bootstrap or restore is not committed:
    /// its state is then empty, or has revisions that are about to be replaced. It is false again while a snapshot is loaded
    /// that does not fit beside the old keys.
    /// </summary>
    public bool HasCurrentData
    {
        get
        {
            if (_isDataCurrent is { } isCurrent)
            {
                if (!isCurrent())
                {
                    return false;
                }

                _isDataCurrent = null;
            }

            return !HasReleasedKeys;
        }
    }

    /// <summary>The lineage in this member's identity, which its messages carry.</summary>
    internal Lineage Lineage { get => _lineage; set => _lineage = value; }

    /// <summary>Term, leader and role at one moment.</summary>
    public RaftView Raft => _raft;

    /// <summary>Highest index known committed.</summary>
    public ulong CommitIndex => (ulong)Interlocked.Read(ref _commit);

    /// <summary>On the leader, the highest index that any member may have applied. Written by the Raft actor before it sends messages.</summary>
    internal ulong HighestPossibleCommit
    {
        get => (ulong)Volatile.Read(ref _possibleCommit);
        set => Volatile.Write(ref _possibleCommit, (long)value);
    }

    /// <summary>
    /// While this is the only member, an index beyond which no former member has an entry; otherwise <see cref="ulong.MaxValue"/>. Written by the Raft actor
    /// before it sends a message to a new member.
    /// </summary>
    internal ulong AloneSince
    {
        get => (ulong)Volatile.Read(ref _aloneSince);
        set => Volatile.Write(ref _aloneSince, unchecked((long)value));
    }

    /// <summary>An index beyond which no earlier run of this member has served a write; null while none is known.</summary>
    /// <remarks>
    /// A member serves writes before its disk has them or their commit, so its log does not show this index. It comes from the record of a graceful stop,
    /// or from a proposal or linearizable read of this run.
    /// </remarks>
    internal ulong? ServedBefore
    {
        get => Volatile.Read(ref _servedBefore) is >= 0 and var index ? (ulong)index : null;
        set => Volatile.Write(ref _servedBefore, (long?)value ?? -1);
    }

    /// <summary>Highest index applied and published.</summary>
    public ulong AppliedIndex => (ulong)Interlocked.Read(ref _applied);

    /// <summary>Number of lease changes applied on this member.</summary>
    public long LeaseChanges => Interlocked.Read(ref _leaseChanges);

    /// <summary>The time of Raft's last tick. It is old if the process was paused or Raft's thread is busy.</summary>
    public MonotonicTime Ticked => new(Interlocked.Read(ref _ticked));

    /// <summary>Time at which this member learned of the present leader, or of the last one.</summary>
    public MonotonicTime LeaderSince => new(Interlocked.Read(ref _leaderSince));

    /// <summary>Number of leader changes since the start.</summary>
    public long LeaderChanges => Interlocked.Read(ref _leaderChanges);

    /// <summary>Publishes term, leader, role and membership; called by the Raft actor when any of them changes.</summary>
    public void Publish(RaftView view)
    {
        if (view.Leader != _raft.Leader && view.Leader != RaftConfig.None)
        {
            Interlocked.Increment(ref _leaderChanges);
        }

        _raft = view;
    }

    /// <summary>Whether this is the only member, and its published root is known to contain every acknowledged write, without a read index.</summary>
    /// <remarks>
    /// A member acknowledges only writes that it has published, so this assumes that no other member has acknowledged a later one. It is not enough to be the
    /// only voter: a learner acknowledges writes too, and a removed member may have done so. The root must also contain an entry of this term, or the log
    /// of an earlier run may not be applied yet.
    /// </remarks>
    internal bool IsAloneAndCurrent(StoreRoot root) =>
        _raft is { IsLeader: true, IsSoleVoter: true } view && root.AppliedTerm == view.Term && root.AppliedIndex >= AloneSince;

    /// <summary>Whether the store has loaded the checkpoint and the snapshots that the member has started with. Until then its state may be empty.</summary>
    internal bool HasReplayed { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>Whether the store has freed its keys for a leader's snapshot.</summary>
    internal bool HasReleasedKeys { get => Volatile.Read(ref field); set => Volatile.Write(ref field, value); }

    /// <summary>The time of this member's log writes; zero if it has made none lately. Written by the Raft actor.</summary>
    internal TimeSpan WriteTime
    {
        get => new(Volatile.Read(ref _writeTicks));
        set => Volatile.Write(ref _writeTicks, value.Ticks);
    }

    /// <summary>Makes <see cref="HasCurrentData"/> false until a condition holds.</summary>
    internal void WaitForData(Func<bool> isCurrent) => _isDataCurrent = isCurrent;

    internal TickDelays TickDelays { get; } = new();

    /// <summary>Written by the Raft actor.</summary>
    internal LeaderContact LeaderContact { get; } = new();

    /// <summary>Publishes a tick; called by the Raft actor.</summary>
    public void PublishTick(MonotonicTime now) => Interlocked.Exchange(ref _ticked, now.Nanoseconds);

    /// <summary>Publishes the time at which a leader was found; called by the Raft actor.</summary>
    public void PublishLeaderSince(MonotonicTime now) => Interlocked.Exchange(ref _leaderSince, now.Nanoseconds);

    /// <summary>
    /// Publishes the commit index unless it is lower than before: a start knows the final commit index, but passes on the entries in parts. Called by the Raft
    /// actor.
    /// </summary>
    public void PublishCommit(ulong index) => Interlocked.Exchange(ref _commit, Math.Max(Interlocked.Read(ref _commit), (long)index));

    /// <summary>Publishes the applied index; called by the store actor after publishing the root that contains it.</summary>
    public void PublishApplied(ulong index) => Interlocked.Exchange(ref _applied, (long)index);

    /// <summary>Publishes the number of lease changes; called by the store actor before publishing the root that contains them.</summary>
    public void PublishLeaseChanges(long total) => Interlocked.Exchange(ref _leaseChanges, total);

    /// <summary>Creates a response header; <paramref name="revision"/> is 0 where the API has none.</summary>
    public ResponseHeader Header(long revision) => new()
    {
        ClusterId = Cluster.Value,
        MemberId = Self.Value,
        RaftTerm = _raft.Term,
        Revision = revision,
    };

    /// <summary>Fills in the header's fields of this member, without the revision.</summary>
    public void Stamp(ResponseHeader header)
    {
        header.ClusterId = Cluster.Value;
        header.MemberId = Self.Value;
        header.RaftTerm = _raft.Term;
    }
}

/// <summary>Raft's state as published to other threads.</summary>
/// <param name="Term">Current term.</param>
/// <param name="Leader">The known leader, or 0.</param>
/// <param name="Role">Role of this member.</param>
/// <param name="IsSoleVoter">Whether this member is the only voter.</param>
/// <param name="IsLearner">Whether this member has no vote.</param>
public sealed record RaftView(ulong Term, ulong Leader, Role Role, bool IsSoleVoter, bool IsLearner)
{
    /// <summary>Whether a leader is known.</summary>
    public bool HasLeader => Leader != RaftConfig.None;

    /// <summary>Whether this member runs with <c>kv.cluster.replica</c>, and is not a voter.</summary>
    internal bool IsReplica { get; init; }

    /// <summary>Whether this member leads.</summary>
    public bool IsLeader => Role == Role.Leader;
}
