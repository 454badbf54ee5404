namespace Kv.Actors.Model;

/// <summary>Keys of the members' Akka cluster in the store.</summary>
internal static class AkkaKeys
{
    /// <summary>The prefix of the nodes' keys. Each node has two, attached to its leases (<c>Clustering/ClusterNode.cs</c>).</summary>
    public const string Nodes = "akka/nodes/";
}
