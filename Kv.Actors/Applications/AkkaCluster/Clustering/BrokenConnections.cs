using Kv.Actors.Model;

namespace Kv.Actors.Clustering;

/// <summary>Handles nodes that reach the store but not each other. They record that, and the node with the most broken connections is evicted.</summary>
/// <remarks>A connection counts as broken only while both nodes run. The time starts again when either of them has been paused or suspended.</remarks>
internal sealed class BrokenConnections
{
    /// <summary>Time beyond its lease for which a node must be unreachable. The lease of a paused node has ended by then.</summary>
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(7);

    /// <summary>Further time after a suspension. A connection that a partition has stalled may recover only when Akka.Remote replaces it.</summary>
    private static readonly TimeSpan _reconnect = TimeSpan.FromSeconds(25);

    /// <summary>Time for a missed node to report too. The two ends of a connection do not notice its failure at the same moment.</summary>
    private static readonly TimeSpan _reportTimeout = TimeSpan.FromSeconds(2);

    private static readonly TimeSpan _oldNodesLease = TimeSpan.FromSeconds(3);

    /// <summary>A gap between two decisions of at least this length means that this node was paused or suspended.</summary>
    private static readonly TimeSpan _pauseThreshold = TimeSpan.FromSeconds(2);

    private Dictionary<(string Address, long Lease), MonotonicTime> _missedSince = [];
    private HashSet<string> _wereSilent = [];
    private MonotonicTime _decidedAt;
    private MonotonicTime? _reportedSince;

    /// <summary>Decides on the next step of a running member.</summary>
    public PolicyStep Decide(ClusterView view, ClusterNode own, IReadOnlyList<AkkaMember> members, MonotonicTime now)
    {
        var hasResumed = now.Since(_decidedAt) >= _pauseThreshold;
        if (hasResumed)
        {
            _missedSince.Clear();
            _reportedSince = null;
        }

        // A node that is in, but unknown to the gossip here, is in another part of the cluster.
        var heard = members.Where(static member => member.IsReachable).Select(static member => (member.Address, member.Uid)).ToHashSet();
        var unheard = view.Nodes.Where(node => node is { IsIn: true, IsSilent: false } && !heard.Contains((node.Address, node.Uid))).ToList();
        _missedSince = unheard.ToDictionary(RunOf, node => MissedSince(node, hasResumed, now));
        _decidedAt = now;
        _wereSilent = [.. view.Nodes.Where(static node => node.IsSilent).Select(static node => node.Address)];

        // Once one connection counts as broken, the node records all that it misses. If an isolated node recorded them one at a time, each would be a
        // tie, and the other nodes would be evicted in turn for ever.
        var isBroken = unheard.Any(node => now.Since(_missedSince[RunOf(node)]) >= PatienceWith(node));
        var unreachable = unheard.Where(node => isBroken && now >= _missedSince[RunOf(node)]);
        List<string> missed = [.. unreachable.Select(static node => node.Address).Order(StringComparer.Ordinal)];
        if (!missed.SequenceEqual(own.Misses))
        {
            return new PolicyStep.Update(own with { Misses = missed });
        }

        var candidate = FindNodeToEvict(view);
        var isEvictionUnderWay = view.Nodes.Any(static node => node.IsEvicted);
        if (candidate is null || isEvictionUnderWay)
        {
            _reportedSince = null;
            return new PolicyStep.Wait();
        }

        // One report alone is a tie, which an isolated node would win against each younger node in turn.
        _reportedSince ??= now;
        var isReportMissing = view.Nodes.SelectMany(static node => node.Misses).Any(address => view.Find(address) is { Misses.Count: 0 });
        if (isReportMissing && now.Since(_reportedSince.Value) < _reportTimeout)
        {
            return new PolicyStep.Wait();
        }

        return new PolicyStep.Evict(candidate with { IsEvicted = true }, view);
    }

    /// <summary>Returns the time from which a node counts as missed. After a suspension of either node, that time is in the future.</summary>
    private MonotonicTime MissedSince(ClusterNode node, bool hasResumed, MonotonicTime now)
    {
        if (_missedSince.TryGetValue(RunOf(node), out var since))
        {
            return since;
        }

        var mayBeReconnecting = hasResumed || _wereSilent.Contains(node.Address);
        return mayBeReconnecting ? now.Plus(_reconnect) : now;
    }

    private static TimeSpan PatienceWith(ClusterNode node) => _patience + (node.Timeouts?.Lease ?? _oldNodesLease);

    /// <summary>Identifies the time for which a node has run without a suspension.</summary>
    private static (string Address, long Lease) RunOf(ClusterNode node) => (node.Address, (node.Heartbeat ?? node).Lease);

    /// <summary>Finds the node with the most broken connections, and among those the newest; null if all nodes reach each other.</summary>
    private static ClusterNode? FindNodeToEvict(ClusterView view)
    {
        var ends = new List<ClusterNode>();                    // each node once for each of its broken connections
        foreach (var reporter in view.Nodes)
        {
            foreach (var address in reporter.Misses)
            {
                if (view.Find(address) is { } missed && IsCurrentReport(reporter, missed))
                {
                    ends.Add(reporter);
                    ends.Add(missed);
                }
            }
        }

        var byNode = ends.GroupBy(static node => node);
        var worstFirst = byNode.OrderByDescending(static group => group.Count()).ThenByDescending(static group => group.Key.Created);
        return worstFirst.FirstOrDefault()?.Key;
    }

    /// <summary>Whether both nodes run, and the report was written after the missed node last resumed.</summary>
    private static bool IsCurrentReport(ClusterNode reporter, ClusterNode missed)
    {
        var resumedAt = missed.Heartbeat?.Modified ?? 0;
        return !reporter.IsSilent && !missed.IsSilent && reporter.Modified > resumedAt;
    }
}
