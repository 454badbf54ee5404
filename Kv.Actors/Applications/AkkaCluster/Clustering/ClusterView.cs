using System.Text;

namespace Kv.Actors.Clustering;

/// <summary>A key under <see cref="ClusterNode.Prefix"/>.</summary>
/// <param name="Modified">Revision of its last change.</param>
/// <param name="Node">Its content; null if it does not describe a node.</param>
internal readonly record struct ClusterKey(string Name, long Modified, ClusterNode? Node)
{
    /// <summary>Reads a key and its value.</summary>
    public static ClusterKey Parse(ReadOnlySpan<byte> key, ReadOnlyMemory<byte> value, long created, long modified, long lease) =>
        new(Encoding.UTF8.GetString(key), modified, ClusterNode.Parse(key, value, created, modified, lease));
}

/// <summary>The nodes of the Akka clusters at one revision of the store.</summary>
/// <param name="Revision">The revision; a later state may look the same.</param>
/// <param name="Nodes">The registrations, oldest first.</param>
/// <param name="Heartbeats">The heartbeat keys, including those without a registration.</param>
/// <param name="Unreadable">The keys that describe no node.</param>
internal sealed record ClusterView(long Revision, IReadOnlyList<ClusterNode> Nodes, IReadOnlyList<ClusterNode> Heartbeats, IReadOnlyList<ClusterKey> Unreadable)
{
    /// <summary>No nodes, and nothing known.</summary>
    public static readonly ClusterView None = new(0, [], [], []);

    /// <summary>Whether no node has a key.</summary>
    public bool IsEmpty => Nodes.Count == 0 && Heartbeats.Count == 0;

    /// <summary>Whether a node runs release 0.1.0.</summary>
    public bool HasOldNodes => Nodes.Any(static node => node.Timeouts is null);

    /// <summary>Finds a node by its address.</summary>
    public ClusterNode? this[string address] => Nodes.FirstOrDefault(node => node.Address == address);

    /// <summary>Creates a view from the keys under <see cref="ClusterNode.Prefix"/>.</summary>
    public static ClusterView Of(long revision, IEnumerable<ClusterKey> keys)
    {
        var all = keys.ToList();
        var readable = all.Select(static key => key.Node).OfType<ClusterNode>().OrderBy(static node => node.Created).ToList();
        var heartbeats = readable.FindAll(static node => node.IsHeartbeat);
        var nodes = readable.Where(static node => !node.IsHeartbeat)
            .Select(node => node with { Heartbeat = heartbeats.Find(heartbeat => heartbeat.Uid == node.Uid && heartbeat.Address == node.Address) });
        return new ClusterView(revision, [.. nodes], heartbeats, all.FindAll(static key => key.Node is null));
    }

    /// <summary>Selects the cluster of the actor systems with one name.</summary>
    public ClusterView Of(string system) =>
        this with { Nodes = [.. Nodes.Where(node => node.System == system)], Heartbeats = [.. Heartbeats.Where(node => node.System == system)] };

    /// <summary>Finds a node by its address, for use as a delegate.</summary>
    public ClusterNode? Find(string address) => this[address];

    /// <summary>Whether this run of a node has a key. If a user has deleted its registration, its actors run until its heartbeat key is gone too.</summary>
    public bool Has(string address, int uid) => Nodes.Concat(Heartbeats).Any(node => node.Uid == uid && node.Address == address);

    /// <summary>Whether this view has a registration that had been deleted in an earlier view. Only a restore of the store does that.</summary>
    public bool Revives(ClusterView earlier) => Nodes.Any(node =>
        node.Created <= earlier.Revision && earlier[node.Address] is null && !earlier.Unreadable.Any(key => key.Name == node.Key));
}
