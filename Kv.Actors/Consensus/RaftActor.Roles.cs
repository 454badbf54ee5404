using Akka.Actor;
using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Persistence.Plugins;

namespace Kv.Actors.Replication;

internal sealed partial class RaftActor
{
    private SoftState _soft;
    private ulong _softTerm;
    private MonotonicTime _electedAt = MonotonicTime.Never;

    /// <summary>Publishes a change of role, leader or term at once: a leader that stepped down must not revoke leases.</summary>
    private void NoticeRole()
    {
        var soft = new SoftState(_core.Role, _core.Leader);
        if (soft == _soft && _core.Term == _softTerm)
        {
            return;
        }

        var (before, term) = (_soft, _softTerm);
        (_soft, _softTerm) = (soft, _core.Term);
        _forwards.Restart();
        _leaseChanges = new UnappliedLeaseChanges();
        if (before.Role == Role.Leader)
        {
            NoteEndOfLeadership();
        }

        PublishStatus();
        if (soft == before && soft.Role != Role.Leader)
        {
            return;                                        // only the term has changed, which matters to a leader alone
        }

        if (soft.Role != before.Role || _softTerm != term)
        {
            if (soft.Role == Role.PreCandidate || (soft.Role == Role.Candidate && before.Role != Role.PreCandidate))
            {
                _log.Info("{0} is starting a new election at term {1}", _setup.Member.Status.Self, term);
            }

            _log.Info("{0} became {1} at term {2}", _setup.Member.Status.Self, NameOf(soft.Role), _core.Term);
        }

        if (before.Leader != RaftConfig.None && soft.Leader != before.Leader)
        {
            _log.Info("raft.node: {0} lost leader {1} at term {2}", _setup.Member.Status.Self, new NodeId(before.Leader), _core.Term);
            _reads.LeaderLost();
        }

        _setup.Store.Tell(new StoreCommand.LeaderChanged(soft.Role == Role.Leader, _core.Term));
        if (soft.Leader != RaftConfig.None)
        {
            LeaderFound(soft.Leader);
        }
    }

    private void NoteLeaderContact(RaftMessage message)
    {
        ulong? commit = message switch
        {
            RaftMessage.Append append => append.Commit,
            RaftMessage.Heartbeat heartbeat => heartbeat.Commit,
            RaftMessage.InstallSnapshot install => install.Meta.Index,
            _ => null,
        };
        if (commit is { } index && message.From == _core.Leader && message.Term == _core.Term)
        {
            var status = _setup.Member.Status;
            status.LeaderContact.Heard(index, MonotonicTime.Now(_setup.Shared.Clock), status.AppliedIndex);
        }
    }

    /// <summary>A leader notices late that it is cut off. Its data was last known to be current when it had heard from a majority.</summary>
    private void NoteEndOfLeadership()
    {
        var status = _setup.Member.Status;
        var heard = _core.ConfState.Voters
            .Select(id => id == _core.Id ? status.Ticked : _setup.Member.Connected.LastHeard(new NodeId(id)))
            .OrderDescending()
            .ToList();
        if (heard.ElementAtOrDefault(heard.Count / 2) is { } time)
        {
            status.LeaderContact.Heard(_core.Log.Committed, time, status.AppliedIndex);
        }
    }

    private void LeaderFound(ulong leader)
    {
        _electedAt = MonotonicTime.Now(_setup.Shared.Clock);
        _setup.Member.Status.PublishLeaderSince(_electedAt);
        _log.Info("raft.node: {0} elected leader {1} at term {2}", _setup.Member.Status.Self, new NodeId(leader), _core.Term);
        _transfers.Found(leader);
        _leaderless.Offer(TryPropose);
        AskForReads();
    }

    private void PublishStatus()
    {
        var conf = _core.ConfState;
        StorageExtension.For(Context.System).MayWaitForDisk = IsSoleVoter;    // with other voters, heartbeats must not wait for this member's disk
        var view = new RaftView(_core.Term, _core.Leader, _core.Role, IsSoleVoter, conf.IsMember(_core.Id) && !conf.IsVoter(_core.Id))
        {
            IsReplica = _core.IsReplica,
        };
        _setup.Member.Status.AloneSince = conf.Members.Length == 1 ? _core.Log.LastIndex : ulong.MaxValue;
        _setup.Member.Status.Publish(view);
        Context.System.EventStream.Publish(view);              // for extensions
    }

    private static string NameOf(Role role) => role switch
    {
        Role.Leader => "leader",
        Role.Candidate => "candidate",
        Role.PreCandidate => "pre-candidate",
        _ => "follower",
    };

    private bool IsSoleVoter => _core.ConfState.AllVoters is [var only] && only == _core.Id;
}
