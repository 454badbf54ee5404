namespace Kv.Actors.Raft;

public sealed partial class RaftCore
{
    private readonly ReadIndexQueue _reads = new();
    private readonly List<(ulong From, ulong Context)> _earlyReads = [];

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

            AcceptRead(_id, context);
            return new ReadIndexResult(ReadStatus.Waiting);
        }

        if (Role != Role.Follower || Leader == RaftConfig.None)
        {
            return new ReadIndexResult(ReadStatus.NoLeader);
        }

        SendEarly(new RaftMessage.ReadIndex(context) { From = _id, To = Leader, SenderTerm = Term, SenderStable = _log.Stable });
        return new ReadIndexResult(ReadStatus.Waiting);
    }

    /// <summary>
    /// Whether this leader has committed an entry of its own term; before that it does not know how far its predecessors committed
    /// (thesis §6.4 step 1). This applies to a single voter too, as its commit index is a hint after a restart.
    /// </summary>
    private bool HasCommittedInTerm => _log.TryTerm(_log.Committed, out var term) && term == Term;

    /// <summary>Whether a read needs no heartbeat round. This assumes that no other node can be elected, and that the reader waits for the index.</summary>
    private bool MayAnswerAtOnce() => HasCommittedInTerm && _peers.IsSingleton;

    private void AcceptForwardedRead(RaftMessage.ReadIndex read)
    {
        // If the sender was in this term, the request says as much as the answer to a heartbeat. This assumes that the two are a quorum, so that a
        // later leader needs the vote of one of them, and that the request was sent after the read began.
        if (!HasCommittedInTerm || read.SenderTerm != Term || !_peers.IsQuorumWith(read.From) || _peers.Find(read.From) is not { } peer)
        {
            AcceptRead(read.From, read.Context);
            return;
        }

        if (MayFollowerBeAhead(position: ulong.MaxValue, (peer, read.SenderStable)))
        {
            _reads.Add(read.From, read.Context, HighestPossibleCommit, isConfirmed: true);
            return;
        }

        AnswerRead(read.From, read.Context, _log.Committed);
    }

    private void AcceptRead(ulong from, ulong context)
    {
        if (!HasCommittedInTerm)
        {
            _earlyReads.Add((from, context));
        }
        else if (MayAnswerAtOnce())
        {
            AnswerRead(from, context, _log.Committed);
        }
        else
        {
            _reads.Add(from, context, HighestPossibleCommit, isConfirmed: false);
            _peers.Find(from)?.Await(_log.Committed);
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
            AcceptRead(from, context);
        }

        _earlyReads.Clear();
    }

    /// <summary>Answers the reads that a quorum has confirmed, unless a follower may have committed an entry before them that is not committed here.</summary>
    private void AnswerConfirmedReads()
    {
        if (_reads.Count == 0)
        {
            return;
        }

        var confirmed = _peers.ConfirmedReads();
        while (_reads.TryPeek(out var read) && (read.IsConfirmed || read.Position <= confirmed)
            && (read.Index <= _log.Committed || !MayFollowerBeAhead(read.Position)))
        {
            _reads.Dequeue();
            AnswerRead(read.From, read.Context, Math.Min(read.Index, _log.Committed));
        }
    }

    private void AnswerRead(ulong from, ulong context, ulong index)
    {
        if (from == _id)
        {
            _answeredReads.Add(new ReadState(index, context));
            return;
        }

        if (_peers.Find(from) is { } peer)
        {
            peer.Await(index);
            if (NeedsCommit(peer))
            {
                SendAppend(peer, evenIfEmpty: true);           // the member cannot serve the read before it knows of the commit
            }
        }

        SendEarly(new RaftMessage.ReadIndexReply(index, context) { From = _id, To = from, Term = Term });
    }
}
