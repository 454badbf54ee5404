namespace Kv.Actors.Raft;

public sealed partial class RaftCore
{
    private readonly ReadIndexQueue _reads = new();
    private readonly List<(ulong From, ulong Context)> _earlyReads = [];
    private readonly Queue<ReadState> _uncommittedReads = [];  // confirmed, at an index that is not known to be committed yet

    /// <summary>Requests the index that a linearizable read must wait for (thesis §6.4).</summary>
    /// <param name="context">The caller's number for the read, found again in <see cref="ReadState.Context"/>.</param>
    /// <returns>The index at once if this node decides alone; otherwise the answer comes with a later batch, or never.</returns>
    public ReadIndexResult ReadIndex(ulong context)
    {
        if (Role == Role.Leader)
        {
            if (MayAnswerAtOnce())
            {
                return new ReadIndexResult(ReadStatus.Answered, _log.Committed);
            }

            AcceptRead(_id, context, isSenderInTerm: false);
            return new ReadIndexResult(ReadStatus.Waiting);
        }

        if (Role != Role.Follower || Leader == RaftConfig.None)
        {
            return new ReadIndexResult(ReadStatus.NoLeader);
        }

        SendEarly(new RaftMessage.ReadIndex(context) { From = _id, To = Leader, SenderTerm = Term });
        return new ReadIndexResult(ReadStatus.Waiting);
    }

    /// <summary>
    /// Whether this leader has committed an entry of its own term; before that it does not know how far its predecessors committed
    /// (thesis §6.4 step 1). This applies to a single voter too, as its commit index is a hint after a restart.
    /// </summary>
    private bool HasCommittedInTerm => _log.TryTerm(_log.Committed, out var term) && term == Term;

    private bool MayAnswerAtOnce() => HasCommittedInTerm && _peers.IsSingleton;

    private bool HasCommittedRead => _uncommittedReads.TryPeek(out var read) && read.Index <= _log.Committed;

    /// <summary>Answers a read, or queues it for the next heartbeat round.</summary>
    /// <param name="from">The node that asks.</param>
    /// <param name="context">That node's number for the read.</param>
    /// <param name="isSenderInTerm">Whether that node was in this leader's term after the read began.</param>
    private void AcceptRead(ulong from, ulong context, bool isSenderInTerm)
    {
        if (!HasCommittedInTerm)
        {
            _earlyReads.Add((from, context));
        }
        else if (MayAnswerAtOnce())
        {
            AnswerRead(from, context, _log.Committed);
        }
        else if (isSenderInTerm && _peers.IsQuorumWith(from) && _peers.Find(from) is { } peer)
        {
            // The request says as much as the answer to a heartbeat, and completes a quorum. No heartbeat will carry the commit index, so an append does.
            peer.Await(HighestPossibleCommit);
            if (NeedsCommit(peer) || NeedsDurable(peer))
            {
                SendAppend(peer, evenIfEmpty: true);
            }

            AnswerRead(from, context, HighestPossibleCommit);
        }
        else
        {
            _reads.Add(from, context, HighestPossibleCommit);
            _peers.Find(from)?.Await(HighestPossibleCommit);
        }
    }

    private void AcceptEarlyReads()
    {
        if (_earlyReads.Count == 0 || !HasCommittedInTerm)
        {
            return;
        }

        foreach (var (from, context) in _earlyReads)
        {
            AcceptRead(from, context, isSenderInTerm: false);
        }

        _earlyReads.Clear();
    }

    private void AnswerConfirmedReads()
    {
        var confirmed = _peers.ConfirmedReads();
        while (_reads.TryConfirm(confirmed, out var read))
        {
            AnswerRead(read.From, read.Context, read.Index);
        }
    }

    private void AnswerRead(ulong from, ulong context, ulong index)
    {
        if (from == _id)
        {
            ConfirmRead(new ReadState(index, context), isUncommitted: index > _log.Committed);
        }
        else
        {
            SendEarly(new RaftMessage.ReadIndexReply(index, context) { From = _id, To = from, Term = Term, IsUncommitted = index > _log.Committed });
        }
    }

    /// <summary>
    /// Hands out a confirmed read. One at an uncommitted index waits for the commit: if the leader changes first, the log may never reach that index, and the
    /// caller must ask again.
    /// </summary>
    private void ConfirmRead(ReadState read, bool isUncommitted)
    {
        if (isUncommitted)
        {
            _uncommittedReads.Enqueue(read);
        }
        else
        {
            _answeredReads.Add(read);
        }
    }

    private void ReleaseCommittedReads()
    {
        while (HasCommittedRead)
        {
            _answeredReads.Add(_uncommittedReads.Dequeue());
        }
    }
}
