using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Protos.Internal;

namespace Kv.Actors.Apply;

/// <content>Applies the entries with which a cluster begins a lineage, or continues from a state that may lack acknowledged writes.</content>
internal sealed partial class StateMachine
{
    private ApplyResult Begin(LineageSet entry)
    {
        if (entry.Replaces == _lineage.Id)
        {
            _lineage = LineageJson.Parse(entry.Lineage);
            _dataVersion = Math.Max(_dataVersion, DataVersion.HasLineage);
            GoBack(_lineage.FirstRevision, _lineage.KeepsHistory, _lineage.InheritsLeases);
        }

        return new ApplyResult(new EmptyResponse(), KvError.None);
    }

    /// <summary>Several leaders may propose this for one loss. Only the first entry takes effect.</summary>
    private ApplyResult Continue(WritesLost entry)
    {
        if (Store.CurrentRevision < entry.NeededRevision)
        {
            GoBack(entry.FirstRevision, keepsHistory: true, inheritsLeases: true);
        }

        return new ApplyResult(new EmptyResponse(), KvError.None);
    }

    /// <summary>The one step for going back in time. No client can then mistake the new history for the lost one.</summary>
    /// <param name="firstRevision">The revision to continue at; 0 leaves the revision as it is.</param>
    /// <param name="keepsHistory">Whether the revisions before the skipped ones stay readable.</param>
    /// <param name="inheritsLeases">Whether the present leases can no longer be renewed.</param>
    private void GoBack(long firstRevision, bool keepsHistory, bool inheritsLeases)
    {
        if (inheritsLeases)
        {
            _leases.MarkAllInherited();
        }

        if (firstRevision == 0 || _takeover.State.IsActive)    // during a takeover the other cluster numbers the revisions
        {
            return;
        }

        Store.SkipTo(firstRevision > Store.CurrentRevision ? firstRevision : Store.CurrentRevision + Lineage.RevisionMargin, keepsHistory);
        if (keepsHistory)
        {
            _dataVersion = Math.Max(_dataVersion, DataVersion.SkipsRevisions);
        }
    }
}
