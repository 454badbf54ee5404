using Kv.Actors.Lease;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;
using Kv.Actors.State;

namespace Kv.Actors.Replication;

/// <summary>Decides what the lessor is told: every change of a lease, and when to keep the deadlines.</summary>
/// <param name="tell">Sends a command to the lessor.</param>
internal sealed class LessorFeed(Action<LessorCommand> tell)
{
    private static readonly KeyRange _nodes = KeyRange.Prefix(AkkaKeys.Nodes);

    private Leadership _leadership = Leadership.Elsewhere;
    private ulong _term;                                       // the term in which this member leads
    private long _changes;

    private enum Leadership
    {
        /// <summary>Another member leads, or none.</summary>
        Elsewhere,

        /// <summary>This member leads; the lessor is to be promoted once every lease is known here.</summary>
        PromotionDue,

        /// <summary>This member leads, and no promotion is due.</summary>
        Settled,
    }

    /// <summary>Counts changes that are about to be published.</summary>
    /// <returns>The total number of changes since the start.</returns>
    public long Count(IReadOnlyList<LeaseChange> changes) => _changes += changes.Count;

    /// <summary>Handles a change of leader, to this member or another.</summary>
    public void LeaderChanged(bool isLeader, ulong term)
    {
        if (isLeader)
        {
            (_leadership, _term) = (Leadership.PromotionDue, term);
            return;
        }

        if (_leadership != Leadership.Elsewhere)               // a candidate has no leases to give up, and may still win its term
        {
            _leadership = Leadership.Elsewhere;
            tell(new LessorCommand.Demote((long)term));
        }
    }

    /// <summary>Handles a leader's snapshot that has replaced the state: a pending promotion is cancelled.</summary>
    public void Installed()
    {
        if (_leadership == Leadership.PromotionDue)
        {
            _leadership = Leadership.Settled;
        }
    }

    /// <summary>A batch was applied.</summary>
    /// <param name="root">The state after it.</param>
    /// <param name="changes">The batch's lease changes, which have already been counted.</param>
    public void Published(StoreRoot root, IReadOnlyList<LeaseChange> changes)
    {
        if (changes.Count > 0)
        {
            tell(new LessorCommand.Applied(changes) { Total = _changes });
        }

        if (root.Takeover.IsActive)
        {
            if (_leadership == Leadership.Settled)
            {
                // While this cluster follows an etcd, that etcd's leader expires the leases. The lessor here starts when the takeover ends.
                _leadership = Leadership.PromotionDue;
                tell(new LessorCommand.Demote((long)_term - 1));
            }
        }
        else if (_leadership == Leadership.PromotionDue && root.AppliedTerm >= _term)
        {
            // The leader's first entry of its term is applied, so it knows all existing leases (docs/reference/semantics/lease.md §7).
            _leadership = Leadership.Settled;
            tell(new LessorCommand.Promote((long)_term, root.Leases) { Punctual = NodesOf(root) });
        }
    }

    /// <summary>Finds the leases of the Akka cluster's nodes. Other nodes wait for such a lease to expire before they take over a failed node's work.</summary>
    private static HashSet<LeaseId> NodesOf(StoreRoot root) =>
        [.. root.Kv.Range(new RangeQuery(_nodes)).Value!.Kvs.ToArray().Select(static node => node.Lease)];
}
