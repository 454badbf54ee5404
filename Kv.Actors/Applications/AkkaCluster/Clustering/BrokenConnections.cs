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

    private static readonly TimeSpan _oldNodesLease = TimeSpan.FromSeconds(3);

    /// <summary>A gap between two decisions of at least this length means that this node was paused or suspended.</summary>
    private static readonly TimeSpan _pauseThreshold = TimeSpan.FromSeconds(2);

    private Dictionary<(string Address, long Lease), MonotonicTime> _missedSince = [];
    private HashSet<string> _wereSilent = [];
    private MonotonicTime _decidedAt;

    /// <summary>Decides on the next step of a running member.</summary>
    public PolicyStep Decide(ClusterView view, ClusterNode own, IReadOnlyList<AkkaMember> members, MonotonicTime now)
    {
        var hasResumed = now.Since(_decidedAt) >= _pauseThreshold;
        if (hasResumed)
        {
            _missedSince.Clear();
        }

        // A node that is in, but unknown to the gossip here, is in another part of the cluster.
        var heard = members.Where(static member => member.IsReachable).Select(static member => (member.Address, member.Uid)).ToHashSet();
        var unheard = view.Nodes.Where(node => node is { IsIn: true, IsSilent: false } && !heard.Contains((node.Address, node.Uid))).ToList();
        _missedSince = unheard.ToDictionary(
            RunOf, node => _missedSince.GetValueOrDefault(RunOf(node), hasResumed || _wereSilent.Contains(node.Address) ? now.Plus(_reconnect) : now));
        (_decidedAt, _wereSilent) = (now, [.. view.Nodes.Where(static node => node.IsSilent).Select(static node => node.Address)]);

        // Once one connection counts as broken, the node records all that it misses. If an isolated node recorded them one at a time, each would be a
        // tie, and the other nodes would be evicted in turn for ever.
        var isBroken = unheard.Any(node => now.Since(_missedSince[RunOf(node)]) >= _patience + (node.Timeouts?.Lease ?? _oldNodesLease));
        List<string> missed =
            [.. unheard.Where(node => isBroken && now >= _missedSince[RunOf(node)]).Select(static node => node.Address).Order(StringComparer.Ordinal)];
        if (!missed.SequenceEqual(own.Misses))
        {
            return new PolicyStep.Update(own with { Misses = missed });
        }

        return FindNodeToEvict(view) is { } evicted && !view.Nodes.Any(static node => node.IsEvicted)
            ? new PolicyStep.Evict(evicted with { IsEvicted = true }, view)
            : new PolicyStep.Wait();
    }

    /// <summary>Identifies the time for which a node has run without a suspension.</summary>
    private static (string Address, long Lease) RunOf(ClusterNode node) => (node.Address, (node.Heartbeat ?? node).Lease);

    /// <summary>Finds the node with the most broken connections, and among those the newest; null if all nodes reach each other.</summary>
    private static ClusterNode? FindNodeToEvict(ClusterView view) =>
        view.Nodes.SelectMany(node => node.Misses.Select(view.Find).OfType<ClusterNode>().Select(missed => (node, missed)))
            .Where(static pair => !pair.node.IsSilent && !pair.missed.IsSilent && pair.node.Modified > (pair.missed.Heartbeat?.Modified ?? 0))
            .SelectMany(static pair => (ClusterNode[])[pair.node, pair.missed])
            .GroupBy(static node => node)
            .OrderByDescending(static node => node.Count()).ThenByDescending(static node => node.Key.Created)
            .FirstOrDefault()?.Key;
}
