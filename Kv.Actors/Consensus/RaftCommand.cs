using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Actors.Snapshots;
using Kv.Actors.State;

namespace Kv.Actors.Replication;

/// <summary>The messages that <see cref="RaftActor"/> accepts, besides a <see cref="Proposal"/>.</summary>
internal abstract record RaftCommand
{
    private RaftCommand()
    {
    }

    /// <summary>One tick of the election and heartbeat clock.</summary>
    public sealed record Tick : RaftCommand
    {
        public static readonly Tick Instance = new();
    }

    /// <summary>A message from another member.</summary>
    public sealed record Receive(RaftMessage Message) : RaftCommand;

    /// <summary>Forward the collected proposals to the leader; sent by the actor to itself.</summary>
    public sealed record Forward : RaftCommand
    {
        public static readonly Forward Instance = new();
    }

    /// <summary>Handle the output that needs no write; sent by the actor to itself.</summary>
    public sealed record Flush : RaftCommand
    {
        public static readonly Flush Instance = new();
    }

    /// <summary>The next write has waited long enough for more entries.</summary>
    public sealed record GroupTimeout : RaftCommand
    {
        public static readonly GroupTimeout Instance = new();
    }

    /// <summary>Begin a read round for the collected reads; sent by the actor to itself.</summary>
    public sealed record BeginReadRound : RaftCommand
    {
        public static readonly BeginReadRound Instance = new();
    }

    /// <summary>Contact with a member was lost: messages without an answer are probably lost.</summary>
    public sealed record Unreachable(ulong Member) : RaftCommand;

    /// <summary>A member's process has ended: it closed its connections and accepts no new ones.</summary>
    public sealed record Ended(ulong Member) : RaftCommand;

    /// <summary>An etcd answers at another member's peer URL.</summary>
    public sealed record EtcdFound(string Url) : RaftCommand;

    /// <summary>The transport delivered a snapshot, or gave up.</summary>
    public sealed record SnapshotReported(ulong Member, bool Delivered) : RaftCommand;

    /// <summary>Keep the log from this index on, because a snapshot that ends there is being sent; 0 releases the hold.</summary>
    public sealed record HoldLog(ulong From) : RaftCommand;

    /// <summary>A leader's snapshot is received, verified and durable.</summary>
    /// <param name="Message">The leader's message.</param>
    /// <param name="Members">The members that the snapshot lists.</param>
    /// <param name="Loader">The state that was loaded during the transfer; null if none was.</param>
    public sealed record SnapshotArrived(RaftMessage.InstallSnapshot Message, MemberSet Members, IncrementalSnapshotLoader? Loader = null) : RaftCommand;

    /// <summary>The store has applied all entries up to this root.</summary>
    /// <param name="Root">The state as of the last entry, published: snapshots and checkpoints are written from it.</param>
    /// <param name="Bytes">The size of the entries applied since the last report.</param>
    public sealed record Applied(StoreRoot Root, long Bytes = 0) : RaftCommand;

    /// <summary>Confirm leadership for a linearizable read; the promise gets the index to wait for, or an error.</summary>
    public sealed record ReadIndex(TaskCompletionSource<ReadIndexAnswer> Waiter) : RaftCommand;

    /// <summary>Asks for the index that the store must apply for each lease, before it knows that lease as of a confirmed read index.</summary>
    public sealed record AskLeaseIndex(ulong Confirmed, IReadOnlyList<LeaseId> Leases, TaskCompletionSource<ulong[]> Answer) : RaftCommand;

    /// <summary>Transfer leadership to a voter. Answered once this member follows that voter, or with an error if the transfer cannot start.</summary>
    public sealed record TransferLeader(ulong Target, TaskCompletionSource<KvError> Done) : RaftCommand;

    /// <summary>Replace a member that has lost its data with a learner. Nothing happens if this cannot start now; the sender retries.</summary>
    /// <param name="Lost">The member to remove.</param>
    /// <param name="Learner">The learner, which has the same peer URLs.</param>
    /// <param name="MaxLearners">Limit of learners.</param>
    public sealed record Replace(NodeId Lost, ClusterMember Learner, int MaxLearners) : RaftCommand;

    /// <summary>Asks for the state of a member's log; the promise gets null if this member is not the leader, or the member is unknown.</summary>
    public sealed record AskProgress(ulong Member, TaskCompletionSource<MemberProgress?> Answer) : RaftCommand;

    /// <summary>Write a checkpoint now, regardless of the policy; the promise completes when it is on disk.</summary>
    public sealed record Checkpoint(TaskCompletionSource Done) : RaftCommand;

    /// <summary>Write the log and the commit index, and take no more input. The promise then gets the last record of this incarnation.</summary>
    public sealed record Stop(TaskCompletionSource<IncarnationRecord> Done) : RaftCommand;

    /// <summary>This member now has its first subscriber to changes.</summary>
    public sealed record Followed : RaftCommand
    {
        public static readonly Followed Instance = new();
    }

    /// <summary>Send the commit index if no append has followed it; sent by a timer.</summary>
    public sealed record CheckIdle : RaftCommand
    {
        public static readonly CheckIdle Instance = new();
    }

    /// <summary>Fail proposals that have timed out; sent by a timer.</summary>
    public sealed record Sweep : RaftCommand
    {
        public static readonly Sweep Instance = new();
    }
}

/// <summary>The answer to a <see cref="RaftCommand.ReadIndex"/>.</summary>
/// <param name="Index">Serve the read once this is applied; meaningless with an error.</param>
/// <param name="Error">Why it cannot be served.</param>
internal readonly record struct ReadIndexAnswer(ulong Index, KvError Error);

/// <summary>A leader's view of a member's log.</summary>
/// <param name="Match">The highest entry known to be in the member's log.</param>
/// <param name="LeaderMatch">The highest such entry of the leader's own log.</param>
/// <param name="IsLearner">It has no vote.</param>
/// <param name="State">How entries are sent to it.</param>
public sealed record MemberProgress(ulong Match, ulong LeaderMatch, bool IsLearner, ProgressState State);
