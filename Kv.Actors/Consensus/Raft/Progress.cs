namespace Kv.Actors.Raft;

/// <summary>States of a leader's replication to one follower.</summary>
public enum ProgressState : byte
{
    /// <summary>The matching index is unknown: one append at a time.</summary>
    Probe,

    /// <summary>The logs match: appends are sent without waiting for answers.</summary>
    Replicate,

    /// <summary>A snapshot is being sent, and nothing else.</summary>
    Snapshot,
}

/// <summary>A leader's view of one member's log.</summary>
/// <remarks>
/// <c>Match &lt; Next</c>. Entries up to <see cref="Match"/> are in the member's log; <see cref="Next"/> is the next one to send.
/// <code>
///            ack                       rejected, unreachable
///  Probe ───────────► Replicate ─────────────────────────────► Probe
///    │                    │
///    └── entries gone ────┴──► Snapshot ── reported, failed ──► Probe
///                                 └────── ack the log can follow ──► Replicate
/// </code>
/// </remarks>
public sealed class Progress
{
    /// <summary>Creates the progress of a member in state Probe, with no entry known to match.</summary>
    public Progress(ulong id, ulong next, bool isLearner, RaftConfig config)
    {
        Id = id;
        Next = next;
        IsLearner = isLearner;
        Inflights = new Inflights(config.MaxInflightMessages, config.MaxInflightBytes);
    }

    /// <summary>The member's id.</summary>
    public ulong Id { get; }

    /// <summary>Highest entry known to match.</summary>
    public ulong Match { get; private set; }

    /// <summary>Next entry to send.</summary>
    public ulong Next { get; private set; }

    /// <summary>The state of replication.</summary>
    public ProgressState State { get; private set; }

    /// <summary>Index of the snapshot being sent; 0 for none.</summary>
    public ulong PendingSnapshot { get; private set; }

    /// <summary>Whether the member was heard from since the last quorum check.</summary>
    public bool RecentActive { get; internal set; }

    /// <summary>Whether the member receives the log without a vote.</summary>
    public bool IsLearner { get; internal set; }

    /// <summary>
    /// Whether appends are suspended until a response to an append or a heartbeat, because one is in flight (Probe) or the window is full (Replicate).
    /// </summary>
    public bool FlowPaused { get; private set; }

    /// <summary>Highest commit index sent to the member.</summary>
    public ulong SentCommit { get; private set; }

    /// <summary>Whether the member last reported that it has no subscriber to changes.</summary>
    public bool CommitCanWait { get; internal set; }

    /// <summary>The highest entry that the member waits for: one that it forwarded, or that one of its reads must see.</summary>
    public ulong AwaitedIndex { get; private set; }

    /// <summary>The highest <see cref="RaftMessage.Append.LeaderDurable"/> sent to the member.</summary>
    internal ulong SentDurable { get; set; }

    /// <summary>The time of the member's recent log writes, in microseconds; 0 if unknown.</summary>
    internal ulong WriteMicroseconds { get; set; }

    /// <summary>Whether a heartbeat interval has ended since the last check for lost appends.</summary>
    internal bool IsLossCheckDue { get; set; }

    /// <summary>Latest batch of reads that the member has confirmed.</summary>
    public ulong ReadPosition { get; internal set; }

    /// <summary>The member's last durable entry when it confirmed <see cref="ReadPosition"/>.</summary>
    internal ulong StableAtReadPosition { get; set; }

    /// <summary>Appends without an answer.</summary>
    public Inflights Inflights { get; }

    /// <summary>Whether only heartbeats may be sent now.</summary>
    public bool IsPaused => State == ProgressState.Snapshot || FlowPaused;

    /// <summary>Resets the progress for a new term.</summary>
    internal void Reset(ulong match, ulong next)
    {
        Enter(ProgressState.Probe);
        (Match, Next, SentCommit, ReadPosition, RecentActive) = (match, next, 0, 0, false);
        (CommitCanWait, AwaitedIndex, SentDurable, WriteMicroseconds) = (false, 0, 0, 0);
    }

    /// <summary>Enters state Probe to find the last matching entry, after the snapshot if one was sent.</summary>
    public void BecomeProbe()
    {
        var next = Math.Max(Match, State == ProgressState.Snapshot ? PendingSnapshot : 0) + 1;
        Enter(ProgressState.Probe);
        Next = next;
        SentCommit = Math.Min(SentCommit, Next - 1);
    }

    /// <summary>Enters state Replicate, as the logs match.</summary>
    public void BecomeReplicate()
    {
        Enter(ProgressState.Replicate);
        Next = Match + 1;
    }

    /// <summary>Enters state Snapshot, as a snapshot at <paramref name="index"/> was sent.</summary>
    public void BecomeSnapshot(ulong index)
    {
        Enter(ProgressState.Snapshot);
        PendingSnapshot = index;
        Next = index + 1;
        SentCommit = index;
    }

    /// <summary>Returns to state Probe after a pause, as the snapshot did not arrive.</summary>
    public void SnapshotFailed()
    {
        PendingSnapshot = 0;
        BecomeProbe();
        FlowPaused = true;
    }

    /// <summary>Enters state Probe after the delivered snapshot, once the follower answers.</summary>
    public void SnapshotDelivered()
    {
        BecomeProbe();
        FlowPaused = true;
    }

    /// <summary>Records an append with <paramref name="count"/> entries from <see cref="Next"/> on.</summary>
    public void Sent(int count, long bytes, ulong commit)
    {
        SentCommit = commit;
        if (State == ProgressState.Replicate)
        {
            if (count > 0)
            {
                Next += (ulong)count;
                Inflights.Add(Next - 1, bytes);
            }

            FlowPaused = Inflights.IsFull;
        }
        else if (count > 0)
        {
            FlowPaused = true;
        }
    }

    /// <summary>Records the commit index that a heartbeat carried.</summary>
    public void SentHeartbeat(ulong commit) => SentCommit = Math.Max(SentCommit, commit);

    /// <summary>Records that the member waits for an entry.</summary>
    public void Await(ulong index) => AwaitedIndex = Math.Max(AwaitedIndex, index);

    /// <summary>Resumes appends, as a heartbeat was answered: lost messages are not waited for.</summary>
    public void Resume() => FlowPaused = false;

    /// <summary>Handles the acknowledgement of everything up to <paramref name="index"/>.</summary>
    /// <returns>Whether that advanced the match index.</returns>
    public bool Acknowledge(ulong index)
    {
        if (index <= Match)
        {
            return false;
        }

        Match = index;
        Next = Math.Max(Next, index + 1);
        FlowPaused = false;
        return true;
    }

    /// <summary>Handles the rejection of an append after <paramref name="rejected"/>; the logs can match at most at <paramref name="hint"/>.</summary>
    /// <returns>False if the answer is stale.</returns>
    public bool Reject(ulong rejected, ulong hint)
    {
        if (State == ProgressState.Replicate)
        {
            if (rejected <= Match)
            {
                return false;
            }

            Next = Match + 1;
            SentCommit = Math.Min(SentCommit, Next - 1);
            return true;
        }

        if (Next - 1 != rejected)
        {
            return false;
        }

        Next = Math.Max(Math.Min(rejected, hint + 1), Match + 1);
        SentCommit = Math.Min(SentCommit, Next - 1);
        FlowPaused = false;
        return true;
    }

    /// <summary>Whether the follower may be unaware of a commit that it could use, because it has the entry or will have it.</summary>
    public bool MayMissCommit(ulong commit) => commit > SentCommit && SentCommit < Next - 1;

    /// <summary>Whether the follower may learn of commits with the next message that it gets anyway, or the next heartbeat.</summary>
    public bool CanWaitForCommit => CommitCanWait && State == ProgressState.Replicate && SentCommit >= AwaitedIndex;

    /// <summary>Formats the progress: <c>2: Replicate match=7 next=9 inflight=1</c>.</summary>
    public override string ToString()
    {
        var text = $"{Id}: {State} match={Match} next={Next}";
        if (IsLearner)
        {
            text += " learner";
        }

        if (IsPaused)
        {
            text += " paused";
        }

        if (PendingSnapshot > 0)
        {
            text += $" snapshot={PendingSnapshot}";
        }

        if (!RecentActive)
        {
            text += " inactive";
        }

        if (Inflights.Count != 0)
        {
            text += $" inflight={Inflights.Count}{(Inflights.IsFull ? "(full)" : "")}";
        }

        return text;
    }

    private void Enter(ProgressState state)
    {
        State = state;
        FlowPaused = false;
        PendingSnapshot = 0;
        Inflights.Clear();
    }
}
