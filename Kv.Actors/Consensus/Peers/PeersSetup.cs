using System.Collections.Immutable;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Replication;

namespace Kv.Actors.Peers;

/// <summary>The parameters of the actors for traffic between members.</summary>
/// <param name="Shared">Clock, executor and metrics.</param>
internal sealed record PeersSetup(MemberState Member, SharedServices Shared, PeerLimits Limits)
{
    /// <summary>Numbers the proposals forwarded to the leader.</summary>
    public required ForwardSequence Forwards { get; init; }

    /// <summary>The URLs at which other members reach this one.</summary>
    public ImmutableArray<string> PeerUrls { get; init; } = [];

    /// <summary>The members that are known before the log lists any: the list that a joining member received.</summary>
    public MemberSet Known { get; init; } = MemberSet.Empty;

    /// <summary>The peer URLs of the initial members in the settings.</summary>
    public ImmutableArray<string> InitialUrls { get; init; } = [];

    /// <summary>The number from which questions for member lists are counted. It is random, so that only the process that is asked can answer.</summary>
    public ulong QuestionBase { get; init; }

    /// <summary>The handlers of other members' calls.</summary>
    public PeerRpcHandlers Handlers { get; init; } = new();

    /// <summary>Raft's election timeout.</summary>
    public TimeSpan ElectionTimeout { get; init; } = TimeSpan.FromSeconds(1);

    /// <summary>Fills in the envelope of a message to another member.</summary>
    public PeerMessage Address(PeerMessage message, NodeId to) =>
        message with { Cluster = Member.Status.Cluster, From = Member.Status.Self, To = to, Lineage = Member.Status.Lineage.Tag };
}
