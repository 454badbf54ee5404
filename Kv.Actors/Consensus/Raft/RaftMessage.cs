using System.Collections.Immutable;

namespace Kv.Actors.Raft;

/// <summary>The messages between Raft nodes. Any of them may be lost, repeated, delayed or reordered.</summary>
/// <remarks>Repeats are harmless to Raft, but a repeated <see cref="Propose"/> appends twice: the application must deduplicate requests.</remarks>
public abstract record RaftMessage
{
    private RaftMessage()
    {
    }

    /// <summary>Id of the sender.</summary>
    public required ulong From { get; init; }

    /// <summary>Id of the receiver.</summary>
    public required ulong To { get; init; }

    /// <summary>The sender's term; in a pre-vote the term it would campaign in; 0 where terms do not matter.</summary>
    public ulong Term { get; init; }

    /// <summary>
    /// The sender's incarnation, set when the message is sent; 0 before. Messages of an earlier incarnation are void once the next one has begun.
    /// </summary>
    public ulong Incarnation { get; internal set; }

    /// <summary>
    /// The receiver's incarnation that the sender knew when it sent the message; 0 for any. A message for an earlier incarnation may refer to state
    /// that the receiver's disk has lost since.
    /// </summary>
    public ulong ToIncarnation { get; internal set; }

    /// <summary>The first message between two members, once for each pair of their incarnations (<see cref="RollbackDetector"/>).</summary>
    /// <param name="AnswersIncarnation">The receiver's incarnation that this answers; 0 if the sender has not heard from it yet.</param>
    /// <param name="LastIndex">The sender's last entry on disk. A later entry could be lost in a power failure, so no member may wait for it.</param>
    /// <param name="LastTerm">That entry's term.</param>
    /// <param name="Commit">The sender's commit index.</param>
    /// <param name="InDoubt">Whether the sender's disk may have lost votes and acknowledgements, or has yet to regain the entries that it acknowledged.</param>
    /// <param name="KnownIncarnations">The latest incarnations of the receiver that the sender has heard of, ascending.</param>
    /// <param name="KnownMatch">The last committed entry that the receiver has acknowledged to the sender in an earlier incarnation; 0 for none.</param>
    /// <param name="Terms">The elections that the sender's entries come from.</param>
    public sealed record Handshake(
        ulong AnswersIncarnation, ulong LastIndex, ulong LastTerm, ulong Commit, bool InDoubt,
        ImmutableArray<ulong> KnownIncarnations, ulong KnownMatch, TermHistory Terms) : RaftMessage
    {
        /// <summary>The sender's latest incarnation or rollback marker that is on its disk; 0 for none.</summary>
        public ulong Mark { get; init; }

        /// <summary>A rollback marker that the receiver must save before the sender ends its doubt; 0 for none.</summary>
        internal ulong Fence { get; init; }

        /// <summary>The last fences that are on the sender's disk, each after its member's id.</summary>
        internal ImmutableArray<ulong> SavedFences { get; init; } = [];

        /// <summary>Counts the handshakes of the sender's incarnation from 1; 0 up to release 0.4.0.</summary>
        internal ulong Number { get; init; }

        /// <summary>The <see cref="Number"/> of the last handshake that the sender has received from <see cref="AnswersIncarnation"/>.</summary>
        internal ulong AnswersNumber { get; init; }

        /// <summary>The sender's <see cref="RollbackDetector.NeededRevision"/>.</summary>
        internal ulong NeededRevision { get; init; }

        /// <summary>Whether the sender can skip revisions without a compaction; false up to release 0.5.0.</summary>
        internal bool CanKeepHistory { get; init; }

        /// <summary>The voters, as far as the sender has applied its log.</summary>
        public ImmutableArray<ulong> Voters { get; init; } = [];

        /// <summary>Whether the sender does not know yet that the receiver knows its incarnation.</summary>
        public bool WantsAnswer { get; init; }
    }

    /// <summary>
    /// Proposals that a follower forwards to the leader; index and term of the entries are 0. Only the leader of the message's own
    /// term accepts them.
    /// </summary>
    public sealed record Propose(IReadOnlyList<Entry> Entries) : RaftMessage;

    /// <summary>Appends entries after (<paramref name="PrevIndex"/>, <paramref name="PrevTerm"/>), or none.</summary>
    public sealed record Append(ulong PrevIndex, ulong PrevTerm, LogSlice Entries, ulong Commit) : RaftMessage
    {
        /// <summary>The election that the entry at <see cref="PrevIndex"/> comes from.</summary>
        public ulong PrevElection { get; init; }

        /// <summary>
        /// An entry of this term that is on the leader's disk; 0 for none. It is sent only if the leader and the receiver are a quorum, so the entry is
        /// committed as soon as the receiver has it on disk too.
        /// </summary>
        internal ulong LeaderDurable { get; init; }
    }

    /// <summary>Accepts an append: the log matches the leader's up to <paramref name="Index"/>, durably.</summary>
    public sealed record AppendAccepted(ulong Index) : RaftMessage
    {
        /// <summary>Whether nothing on the sender waits for commits, so that the next regular message may report them.</summary>
        public bool CommitCanWait { get; init; }
    }

    /// <summary>
    /// Rejects an append: the entry before it, <paramref name="Index"/>, is missing or different. The logs can only match at or
    /// below <paramref name="HintIndex"/>, whose term here is <paramref name="HintTerm"/> (0: unknown).
    /// </summary>
    public sealed record AppendRejected(ulong Index, ulong HintIndex, ulong HintTerm) : RaftMessage;

    /// <summary>Asks for a vote, or with <paramref name="Pre"/> whether one would be given.</summary>
    /// <param name="Pre">A pre-vote.</param>
    /// <param name="LastIndex">The candidate's last entry.</param>
    /// <param name="LastTerm">That entry's term.</param>
    /// <param name="Transfer">Whether the leader asked for this election, so that its lease does not apply.</param>
    /// <param name="Commit">The sender's commit index. A node that has that entry may treat it as committed.</param>
    /// <param name="CommitTerm">That entry's term.</param>
    public sealed record VoteRequest(bool Pre, ulong LastIndex, ulong LastTerm, bool Transfer, ulong Commit, ulong CommitTerm) : RaftMessage
    {
        /// <summary>The election that the candidate's last entry comes from.</summary>
        public ulong LastElection { get; init; }

        /// <summary>The election that the entry at <see cref="Commit"/> comes from.</summary>
        public ulong CommitElection { get; init; }
    }

    /// <summary>Answers a vote request. A grant has the term of the request, a refusal the voter's own.</summary>
    /// <param name="Pre">Whether this answers a pre-vote.</param>
    /// <param name="Granted">Whether the vote is granted.</param>
    /// <param name="Commit">The sender's commit index, as in the request.</param>
    /// <param name="CommitTerm">That entry's term.</param>
    public sealed record VoteReply(bool Pre, bool Granted, ulong Commit, ulong CommitTerm) : RaftMessage
    {
        /// <summary>The election that the entry at <see cref="Commit"/> comes from.</summary>
        public ulong CommitElection { get; init; }
    }

    /// <summary>A leader's heartbeat. <paramref name="Commit"/> is never beyond the entries that the receiver has acknowledged.</summary>
    /// <param name="Commit">Commit index for the receiver.</param>
    /// <param name="ReadPosition">Latest batch of reads waiting for confirmation, 0 for none.</param>
    public sealed record Heartbeat(ulong Commit, ulong ReadPosition) : RaftMessage;

    /// <summary>Answers a heartbeat and returns its <paramref name="ReadPosition"/>.</summary>
    public sealed record HeartbeatReply(ulong ReadPosition) : RaftMessage
    {
        /// <summary>The time of the sender's recent log writes, in microseconds; 0 if unknown.</summary>
        internal ulong WriteMicroseconds { get; init; }

        /// <summary>The sender's last durable entry; 0 from a release whose followers never commit. The sender has committed no later entry itself.</summary>
        internal ulong Stable { get; init; }
    }

    /// <summary>
    /// Sends a snapshot. The sending side adds the content (a later snapshot than <paramref name="Meta"/> will do, with its own
    /// metadata); the receiving side passes the message to its core once the content is stored durably.
    /// </summary>
    public sealed record InstallSnapshot(SnapshotMeta Meta) : RaftMessage;

    /// <summary>Asks the leader to hand leadership over to <paramref name="Target"/>.</summary>
    public sealed record TransferLeader(ulong Target) : RaftMessage;

    /// <summary>The leader asks the receiver to campaign at once.</summary>
    public sealed record TimeoutNow : RaftMessage;

    /// <summary>A read request that a follower forwards to the leader.</summary>
    public sealed record ReadIndex(ulong Context) : RaftMessage
    {
        /// <summary>The sender's term after the read began; 0 if unknown. For the leader of that term, it counts as the answer to a heartbeat.</summary>
        internal ulong SenderTerm { get; init; }

        /// <summary>The sender's last durable entry after the read began. It has committed no later entry itself.</summary>
        internal ulong SenderStable { get; init; }
    }

    /// <summary>Answers a read request: it may be served once <paramref name="Index"/> is applied.</summary>
    public sealed record ReadIndexReply(ulong Index, ulong Context) : RaftMessage;
}
