namespace Kv.Actors.Clustering;

/// <summary>The next step of a node of the Akka cluster, decided by <see cref="MembershipPolicy"/>.</summary>
internal abstract record PolicyStep
{
    private PolicyStep()
    {
    }

    /// <summary>Do nothing.</summary>
    /// <param name="Obstacle">Why the node cannot join, for the operator; null if waiting resolves it.</param>
    /// <param name="IsOwnMistake">Whether this node's own settings are the obstacle, so that waiting does not help.</param>
    public sealed record Wait(string? Obstacle = null, bool IsOwnMistake = false) : PolicyStep;

    /// <summary>Register in the store with a new lease.</summary>
    /// <param name="Node">This node.</param>
    /// <param name="Through">A node that must still be there; null for the first node, which must find no other.</param>
    /// <param name="Note">A warning for the operator; null for none.</param>
    public sealed record Enter(ClusterNode Node, ClusterNode? Through, string? Note) : PolicyStep;

    /// <summary>Join the Akka cluster through these nodes, or start a cluster if there are none.</summary>
    public sealed record Join(IReadOnlyList<string> Through) : PolicyStep;

    /// <summary>Change this node's key, unless another node has changed it.</summary>
    public sealed record Update(ClusterNode Node) : PolicyStep;

    /// <summary>Decide again after a linearizable read, because the gossip has nodes that the local view lacks.</summary>
    public sealed record Confirm : PolicyStep;

    /// <summary>Remove these from the Akka cluster: they have stopped.</summary>
    public sealed record Down(IReadOnlyList<AkkaMember> Members) : PolicyStep;

    /// <summary>Evict a node, unless any key has changed.</summary>
    public sealed record Evict(ClusterNode Node, ClusterView Seen) : PolicyStep;

    /// <summary>Delete this node's key and restart the join, because no node is left that could admit it.</summary>
    public sealed record RestartJoin(string Reason) : PolicyStep;

    /// <summary>Stop this node's actors at once, and rejoin as a new node.</summary>
    public sealed record Leave(string Reason) : PolicyStep;
}

/// <summary>A member of the Akka cluster in this node's gossip.</summary>
/// <param name="Address">Host and port.</param>
/// <param name="Uid">Identifies the run of its actor system.</param>
/// <param name="IsReachable">Whether this node can reach it.</param>
internal readonly record struct AkkaMember(string Address, int Uid, bool IsReachable);
