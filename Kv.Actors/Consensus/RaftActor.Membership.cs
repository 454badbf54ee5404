using Akka.Actor;
using Kv.Actors.Apply;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Raft;

namespace Kv.Actors.Replication;

internal sealed partial class RaftActor
{
    private readonly LeaderTransferWaiters _transfers = new();
    private MemberSet _members = MemberSet.Empty;

    private void TransferLeader(RaftCommand.TransferLeader transfer)
    {
        if (LeaderTransferWaiters.Verdict(_core, transfer.Target) is { } verdict)
        {
            transfer.Done.TrySetResult(verdict);
            return;
        }

        var self = _setup.Member.Status.Self;
        _log.Info(
            "leadership transfer starting",
            [("local-member-id", self), ("current-leader-member-id", self), ("transferee-member-id", new NodeId(transfer.Target))]);
        _transfers.Add(transfer);
        _core.TransferLeader(transfer.Target);
        Drain(urgent: true);
    }

    private void AskProgress(RaftCommand.AskProgress ask) => ask.Answer.TrySetResult(
        _core.ProgressOf(ask.Member) is { } member
            ? new MemberProgress(member.Match, _core.ProgressOf(_core.Id)?.Match ?? _core.Log.Stable, member.IsLearner, member.State)
            : null);

    /// <summary>Removes a member and adds a learner at the same URLs in one entry, so that a crash cannot leave the cluster with neither.</summary>
    private void Replace(RaftCommand.Replace replace)
    {
        if (!_core.MayChangeMembership)
        {
            return;
        }

        var add = ConfChangeMapper.Encode(new MemberChange.Add(replace.Learner, replace.MaxLearners));
        var proposed = _core.ProposeConfChange(new ConfChangeV2(
            ConfChangeTransition.Auto, [new ConfChangeSingle(ConfChangeType.RemoveNode, replace.Lost.Value), new ConfChangeSingle(add.Type, add.NodeId)],
            add.Context));
        _setup.Shared.Metrics.ReplacedMembers.Add(proposed.IsAccepted ? 1 : 0);
        Drain(urgent: true);
    }

    private void ChangeMembers(Entry entry)
    {
        var change = RaftWire.DecodeConfChange(entry);
        var result = ConfChangeMapper.Apply(_members, change);
        if (!result.Accepted)
        {
            _log.Info("a membership change was refused: index {0}: {1}", entry.Index, result.Error);
            return;                                        // the state machine refuses it too, and answers the caller
        }

        var before = _members;
        _members = result.Members;
        _core.ApplyConfChange(entry.Index, change);
        if (_isReplaying)
        {
            return;                                            // reported when the replay ends
        }

        if (entry.Index > _committedBefore)                    // changes that are only replayed were logged before
        {
            foreach (var single in change.Changes)
            {
                LogChange(single, before.Find(new NodeId(single.NodeId)), _members.Find(new NodeId(single.NodeId)));
            }
        }

        MembersChanged();
    }

    private void MembersChanged()
    {
        PublishStatus();
        _setup.Peers.Tell(_members);
        if (_members.WasRemoved(_setup.Member.Status.Self) && !_setup.IsCopy)
        {
            _log.Warning("this member is removed from the cluster: {0}", _setup.Member.Status.Self);
            Context.Parent.Tell(NodeSupervisorCommand.SelfRemoved.Instance);
        }
    }

    private void LogChange(ConfChangeSingle change, ClusterMember? before, ClusterMember? member)
    {
        var (cluster, self, id) = (_setup.Member.Status.Cluster, _setup.Member.Status.Self, new NodeId(change.NodeId));
        string[] urls = (member ?? before) is { } known ? [.. known.PeerUrls] : [];
        switch (change.Type)
        {
            case ConfChangeType.RemoveNode:
                _log.Info(
                    "removed member",
                    [
                        ("cluster-id", cluster), ("local-member-id", self), ("removed-remote-peer-id", id), ("removed-remote-peer-urls", urls),
                        ("removed-remote-peer-is-learner", before?.IsLearner ?? false),
                    ]);
                break;
            case ConfChangeType.UpdateNode:
                _log.Info(
                    "updated member", [("cluster-id", cluster), ("local-member-id", self), ("updated-remote-peer-id", id), ("updated-remote-peer-urls", urls)]);
                break;
            case ConfChangeType.AddNode when before is not null:
                _log.Info("promote member", [("cluster-id", cluster), ("local-member-id", self), ("promoted-member-id", id)]);
                _log.Info("promoted member: member {0} peer-urls {1}", id, string.Join(',', urls));
                break;
            default:
                _log.Info(
                    "added member",
                    [
                        ("cluster-id", cluster), ("local-member-id", self), ("added-peer-id", id), ("added-peer-peer-urls", urls),
                        ("added-peer-is-learner", change.Type == ConfChangeType.AddLearner),
                    ]);
                break;
        }
    }
}
