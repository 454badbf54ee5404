using Kv.Actors.Membership;
using Kv.Actors.Peers;

namespace Kv.Actors.Bootstrap;

/// <summary>The answers of other members to a member that is starting. A null property has not been asked yet.</summary>
internal sealed record PeerAnswers
{
    /// <summary>The answers before the first question.</summary>
    public static PeerAnswers None { get; } = new();

    /// <summary>The answer to a member whose stored member list lacks its own peer URLs.</summary>
    public Reply? ConfiguredCluster { get; init; }

    /// <summary>The answer of a running cluster while a backup location could not be read.</summary>
    public Reply? WhileWaitingForBackups { get; init; }

    /// <summary>The answer to an initial member that is about to bootstrap or restore.</summary>
    public BootstrapReply? BeforeBootstrap { get; init; }

    /// <summary>The answer to a member that can only join.</summary>
    public JoinReply? ForJoin { get; init; }

    /// <summary>The result of a question.</summary>
    /// <param name="List">Another member's member list; null if no member answered in time.</param>
    public sealed record Reply(PeerMessage.MemberListResponse? List);

    /// <summary>The result of <see cref="BootstrapWait"/>.</summary>
    /// <param name="List">Another member's member list; null if no member answered in time.</param>
    /// <param name="Initial">The identity to bootstrap with. The only pod of a StatefulSet leaves out the other initial members.</param>
    public sealed record BootstrapReply(PeerMessage.MemberListResponse? List, MemberIdentity Initial);

    /// <summary>The result of the question of a member that joins.</summary>
    /// <param name="List">Another member's member list; null if no member answered in time.</param>
    /// <param name="AskedUrls">The peer URLs that were asked.</param>
    public sealed record JoinReply(PeerMessage.MemberListResponse? List, IReadOnlyList<string> AskedUrls);
}
