namespace Kv.Actors.Clustering;

/// <summary>The nodes of the Akka cluster at one revision of the store.</summary>
/// <param name="Revision">The revision; a later state may look the same.</param>
/// <param name="Nodes">The nodes, oldest first.</param>
/// <param name="Unreadable">A key under <see cref="ClusterNode.Prefix"/> that does not describe a node; null if there is none.</param>
internal sealed record ClusterView(long Revision, IReadOnlyList<ClusterNode> Nodes, string? Unreadable = null)
{
    /// <summary>No nodes, and nothing known.</summary>
    public static readonly ClusterView None = new(0, []);

    /// <summary>Finds a node by its address.</summary>
    public ClusterNode? this[string address] => Nodes.FirstOrDefault(node => node.Address == address);

    /// <summary>Finds a node by its address, for use as a delegate.</summary>
    public ClusterNode? Find(string address) => this[address];

    /// <summary>Whether this run of a node is registered.</summary>
    public bool Has(string address, int uid) => this[address]?.Uid == uid;

    /// <summary>Creates a view from the keys under <see cref="ClusterNode.Prefix"/>.</summary>
    /// <param name="keys">Each key, with its node unless it is unreadable.</param>
    public static ClusterView Of(long revision, IEnumerable<(string Key, ClusterNode? Node)> keys)
    {
        var all = keys.ToList();
        return new ClusterView(
            revision, [.. all.Select(static key => key.Node).OfType<ClusterNode>().OrderBy(static node => node.Created)],
            all.FirstOrDefault(static key => key.Node is null).Key);
    }
}
