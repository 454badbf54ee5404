using Kv.Actors.Membership;

namespace Kv.Actors.Replication;

/// <summary>Commands to a <c>NodeSupervisorActor</c> from the parts of its node.</summary>
internal abstract record NodeSupervisorCommand
{
    private NodeSupervisorCommand()
    {
    }

    /// <summary>This member was removed from the cluster: it must stop and never start again with this id.</summary>
    public sealed record SelfRemoved : NodeSupervisorCommand
    {
        public static readonly SelfRemoved Instance = new();
    }

    /// <summary>This member bootstrapped the cluster as if for the first time, but other members know it, so it has lost its data.</summary>
    public sealed record LostData : NodeSupervisorCommand
    {
        public static readonly LostData Instance = new();
    }

    /// <summary>This member has bootstrapped an empty cluster, and an etcd answers at the peer URL of another initial member.</summary>
    public sealed record BesideEtcd(string Url) : NodeSupervisorCommand;

    /// <summary>A majority of the members has committed different entries than this member at the same indexes, so it cannot take part.</summary>
    /// <param name="Reason">Names those members, and where the histories diverge.</param>
    public sealed record OtherHistory(string Reason) : NodeSupervisorCommand;

    /// <summary>This member has met one of another lineage, and is the one that must stop.</summary>
    public sealed record OtherLineage(LineageSide Other) : NodeSupervisorCommand;

    /// <summary>The other members accept another process of this member instead of this one.</summary>
    /// <param name="At">The address of that process.</param>
    public sealed record RunsElsewhere(string At) : NodeSupervisorCommand;
}
