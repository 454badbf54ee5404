using System.Collections.Immutable;

namespace Kv.Actors.Raft;

/// <summary>Kinds of changes to one member. Numbers are etcd's.</summary>
public enum ConfChangeType : byte
{
    /// <summary>Adds a voter, or promotes a learner.</summary>
    AddNode = 0,

    /// <summary>Removes a member.</summary>
    RemoveNode = 1,

    /// <summary>Changes no membership; its context is for the application.</summary>
    UpdateNode = 2,

    /// <summary>Adds a learner, or demotes a voter.</summary>
    AddLearner = 3,
}

/// <summary>The transition from one configuration to the next. Numbers are etcd's.</summary>
public enum ConfChangeTransition : byte
{
    /// <summary>Direct for one change, through a joint configuration for several, which the leader leaves on its own.</summary>
    Auto = 0,

    /// <summary>Always through a joint configuration, which the leader leaves on its own.</summary>
    JointImplicit = 1,

    /// <summary>Always through a joint configuration, which ends when the application proposes <see cref="ConfChangeV2.Leave"/>.</summary>
    JointExplicit = 2,
}

/// <summary>A change to one member. Node 0 means no change; an application uses it to cancel a change that it refuses.</summary>
public readonly record struct ConfChangeSingle(ConfChangeType Type, ulong NodeId);

/// <summary>A direct change to one member.</summary>
/// <param name="Type">The kind of the change.</param>
/// <param name="NodeId">The member to change.</param>
/// <param name="Context">The application's bytes, opaque to Raft.</param>
/// <param name="Id">The application's number for the request.</param>
public sealed record ConfChange(ConfChangeType Type, ulong NodeId, ReadOnlyMemory<byte> Context = default, ulong Id = 0)
{
    /// <summary>Converts the change to a list of one.</summary>
    public ConfChangeV2 AsV2() => new(ConfChangeTransition.Auto, [new ConfChangeSingle(Type, NodeId)], Context);
}

/// <summary>A change of any number of members.</summary>
/// <param name="Transition">Direct or joint.</param>
/// <param name="Changes">The members; empty to leave a joint configuration.</param>
/// <param name="Context">The application's bytes, opaque to Raft.</param>
public sealed record ConfChangeV2(
    ConfChangeTransition Transition,
    ImmutableArray<ConfChangeSingle> Changes,
    ReadOnlyMemory<byte> Context = default)
{
    /// <summary>The change that ends a joint configuration.</summary>
    public static ConfChangeV2 Leave { get; } = new(ConfChangeTransition.Auto, []);

    /// <summary>Whether this ends a joint configuration.</summary>
    public bool IsLeave => Transition == ConfChangeTransition.Auto && Changes.IsEmpty;

    /// <summary>Whether this begins a joint configuration.</summary>
    public bool EntersJoint => Transition != ConfChangeTransition.Auto || Changes.Length > 1;

    /// <summary>Whether the leader ends that joint configuration on its own.</summary>
    public bool LeavesByItself => EntersJoint && Transition != ConfChangeTransition.JointExplicit;
}
