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

    /// <summary>Write this node's registration and heartbeat key, to enter the cluster or to resume.</summary>
    /// <param name="Node">This node, with the revision at which its key must have been changed last.</param>
    public sealed record Register(ClusterNode Node) : PolicyStep
    {
        /// <summary>A node that must still be there; null for none.</summary>
        public ClusterNode? Through { get; init; }

        /// <summary>For the first node of a cluster: the revision since which no other node may have registered.</summary>
        public long? FirstAt { get; init; }

        /// <summary>Whether the registration ends with the short lease, because a node of release 0.1.0 waits for that after a crash.</summary>
        public bool IsShortLived { get; init; }

        /// <summary>A warning for the operator; null for none.</summary>
        public string? Note { get; init; }
    }

    /// <summary>Open the fence: the store has this node's heartbeat key, with the lease that the node holds.</summary>
    public sealed record Resume : PolicyStep;

    /// <summary>Close the fence, because this node's heartbeat key is gone.</summary>
    public sealed record Suspend : PolicyStep;

    /// <summary>Join the Akka cluster through these nodes, or start a cluster if there are none.</summary>
    public sealed record Join(IReadOnlyList<string> Through) : PolicyStep;

    /// <summary>Change this node's key, unless another node has changed it.</summary>
    public sealed record Update(ClusterNode Node) : PolicyStep;

    /// <summary>Decide again after a linearizable read, because the local view may be behind.</summary>
    public sealed record Confirm : PolicyStep;

    /// <summary>Remove these from the Akka cluster: they have stopped.</summary>
    public sealed record Down(IReadOnlyList<AkkaMember> Members) : PolicyStep;

    /// <summary>Delete the registration of a node whose lease has ended, unless it has resumed.</summary>
    /// <param name="MayResume">Whether silence is the only evidence. The eviction must then fail while the store would refuse the node's resumption.</param>
    public sealed record EvictSilent(ClusterNode Node, string Reason, bool MayResume = false) : PolicyStep;

    /// <summary>Ask a running node to leave, unless any key has changed.</summary>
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

/// <summary>A node's knowledge of its own lease.</summary>
/// <param name="Held">Id of the short lease that it holds for certain; 0 for none.</param>
/// <param name="IsOpen">Whether its fence is open and depends on that lease.</param>
internal readonly record struct OwnLease(long Held, bool IsOpen)
{
    /// <summary>Whether the node is leaving the Akka cluster. The others may then remove it without evicting it.</summary>
    public bool IsLeaving { get; init; }

    /// <summary>Whether it has been suspended for so long that its registration may have expired.</summary>
    public bool IsForgotten { get; init; }
}
