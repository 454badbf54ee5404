using Google.Protobuf;
using Kv.Actors.Membership;
using Kv.Actors.Protos.Internal;
using Kv.Actors.Raft;

namespace Kv.Actors.Replication;

/// <content>
/// Takes the step for going back in time when no operator's command has prepared it: after a rollback of the only voter or of a majority, and after
/// <c>--force-new-cluster</c>. The leader proposes it before any other request of its term.
/// </content>
internal sealed partial class RaftActor
{
    private readonly long _startedAt;                          // Unix milliseconds
    private (ulong Term, ulong NeededRevision) _proposedLoss;
    private bool _hasForcedVotersOut;

    /// <summary>Records that the cluster continues without writes that were acknowledged before this member started.</summary>
    private void ContinueAfterLoss()
    {
        if (_setup.Member.Status.Lineage is { IsPending: true, InheritsLeases: true })
        {
            return;                                            // a restore or a recovery takes the step when its lineage begins
        }

        var highest = _setup.Member.PublishedState.Current.Kv.CurrentRevision;
        _rollbackDetector.Need((ulong)Lineage.RevisionAbove(highest, _startedAt));
        FollowLoss();
        SendHandshakes();
        SaveIncarnations();
    }

    /// <summary>Shares who can keep the history, raises the next term while the step is due, and forgets the loss afterwards.</summary>
    private void FollowLoss()
    {
        var (lineage, needed) = (_setup.Member.Status.Lineage, _rollbackDetector.NeededRevision);
        _rollbackDetector.CanKeepHistory = lineage is not { IsPending: true, CompactsHistory: true };
        if (lineage.IsPending)
        {
            _setup.Member.CanPeersKeepHistory = _rollbackDetector.CanPeersKeepHistory(_core);
        }

        if (needed == 0)
        {
            return;
        }

        // Beside a member that would stop at the entry, or while another cluster numbers the revisions, they continue as they are.
        var root = _setup.Member.PublishedState.Current;
        if ((ulong)root.Kv.CurrentRevision >= needed || root.Takeover.IsActive || !_rollbackDetector.CanPeersKeepHistory(_core))
        {
            _rollbackDetector.EndNeed();
            return;
        }

        _core.LeastTerm = Math.Max(_core.LeastTerm, needed);
    }

    /// <summary>Proposes the step if this member leads, unless it has done so in this term. It must precede every other proposal.</summary>
    private void ProposeLoss()
    {
        var needed = _rollbackDetector.NeededRevision;
        if (needed == 0 || _core.Role != Role.Leader || _proposedLoss == (_core.Term, needed))
        {
            return;
        }

        // By the present time, so that it also meets the needs of members that have started later than those heard of.
        var first = Lineage.RevisionAbove((long)needed - 1, _setup.Shared.Clock.GetUtcNow().ToUnixTimeMilliseconds());
        var request = new InternalRaftRequest
        {
            Header = new RequestHeader { Internal = true },
            WritesLost = new WritesLost { NeededRevision = (long)needed, FirstRevision = first },
        };
        if (!_core.Propose(request.ToByteArray()).IsDropped)
        {
            _proposedLoss = (_core.Term, needed);
            _log.Warning("acknowledged writes may be lost, so the revision is raised and leases can no longer be renewed: revision {0}", first);
        }
    }
}
