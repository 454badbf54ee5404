using Akka.Actor;
using Kv.Actors.Model;
using Kv.Actors.Raft;

namespace Kv.Actors.Replication;

internal sealed partial class RaftActor
{
    private readonly LeaderlessProposals _leaderless;
    private readonly Queue<MembershipProposal> _laterChanges = new();
    private readonly ForwardWindow _forwards;
    private readonly HeldForwards _heldForwards;
    private bool _flushing;

    /// <summary>Re-proposes the proposals that an earlier term's leader has lost: see <see cref="Proposal.ProposedTerm"/>.</summary>
    private void ProposeLostAgain()
    {
        foreach (var proposal in _setup.Member.Waiting.Waiting())
        {
            if (proposal.ProposedTerm > 0 && proposal.ProposedTerm < _applied.Term)
            {
                proposal.ProposedTerm = 0;
                Propose(proposal);
            }
        }
    }

    private void Propose(Proposal proposal)
    {
        if (!TryPropose(proposal))
        {
            KeepForLeader(proposal);
        }

        Drain();
    }

    /// <summary>Proposes to the leader, or fails a proposal that only the leader of an earlier term could have made.</summary>
    /// <returns>False when it has to wait for a leader.</returns>
    private bool TryPropose(Proposal proposal)
    {
        ProposeLoss();
        if (proposal.RequiredTerm != 0 && (_core.Role != Role.Leader || proposal.RequiredTerm != _core.Term))
        {
            _setup.Member.Waiting.Fail(proposal.Id, KvError.NotLeader);
            return true;
        }

        if (proposal is MembershipProposal change)
        {
            return TryPropose(change);
        }

        if (_core.Role == Role.Leader)
        {
            return RecordProposed(proposal, _core.Propose(proposal.Bytes));
        }

        if (_core.Role != Role.Follower || _core.Leader == RaftConfig.None)
        {
            return false;
        }

        _forwards.Add(proposal);
        if (!_flushing)
        {
            _flushing = true;
            Self.Tell(RaftCommand.Forward.Instance);           // queued behind the proposals in the mailbox, so that all go in one message
        }

        return true;
    }

    /// <summary>
    /// Proposes a membership change. If another change is in progress, this one waits, because the leader would otherwise replace it with an empty entry.
    /// </summary>
    private bool TryPropose(MembershipProposal proposal)
    {
        if (_core.Role != Role.Leader || _core.MayChangeMembership)
        {
            return RecordProposed(proposal, _core.ProposeConfChange(proposal.Change));
        }

        _laterChanges.Enqueue(proposal);
        return true;
    }

    /// <summary>Records the term in which Raft appended or forwarded a proposal; false if it did neither.</summary>
    private bool RecordProposed(Proposal proposal, ProposeResult result)
    {
        proposal.ProposedTerm = result.IsDropped ? 0 : _core.Term;
        return !result.IsDropped;
    }

    private void ProposeLaterChanges()
    {
        while (_laterChanges.Count > 0 && (_core.Role != Role.Leader || _core.MayChangeMembership))
        {
            var proposal = _laterChanges.Dequeue();
            if (!TryPropose(proposal))
            {
                KeepForLeader(proposal);
            }
        }
    }

    /// <summary>
    /// Forwards as many collected proposals to the leader as the window allows. A forwarded proposal may have arrived, so it is proposed again only if that
    /// leader's term ends without it.
    /// </summary>
    private void Forward()
    {
        _flushing = false;
        foreach (var batch in LeaderlessProposals.Batches(_forwards.Take(), _setup.Config.MaxMessageBytes))
        {
            Forward(batch);
        }

        Drain(urgent: true);
    }

    private void Forward(IReadOnlyList<Proposal> batch)
    {
        var result = _core.Propose([.. batch.Select(static proposal => proposal.Bytes)]);
        foreach (var proposal in batch)
        {
            if (!RecordProposed(proposal, result))
            {
                KeepForLeader(proposal);                            // the leader was lost meanwhile, and these proposals were not sent to anyone
            }
        }
    }

    /// <summary>Keeps a write until a leader is known or it times out, as etcd does.</summary>
    private void KeepForLeader(Proposal proposal)
    {
        if (!_leaderless.TryAdd(proposal))
        {
            _setup.Member.Waiting.Fail(proposal.Id, KvError.RequestTooManyRequests);
        }
    }

    /// <summary>Forwards proposals that waited until earlier ones were answered.</summary>
    private void ForwardMore()
    {
        if (_forwards.HasWaiting && !_flushing)
        {
            Forward();
        }
    }

    /// <summary>Passes on the followers' proposals that have waited for the store. The core ignores those of an earlier term.</summary>
    private void AppendHeldForwards()
    {
        while (!_heldForwards.IsEmpty && !_core.IsApplyBehind)
        {
            _core.Step(_heldForwards.Take());
        }
    }

    /// <summary>Retries the waiting proposals after leadership may have been transferred, or a transfer abandoned.</summary>
    private void Retry()
    {
        ForwardMore();
        if (_leaderless.Count > 0 && _core.Leader != RaftConfig.None)
        {
            _leaderless.Offer(TryPropose);
        }

        ProposeLaterChanges();
    }
}
