namespace Kv.Simulation.Recovery;

/// <summary>The writes that the cluster must have when an episode is over.</summary>
/// <param name="Basis">This write, and so all before it.</param>
/// <param name="Since">The start of the episode, in ticks of the timeline.</param>
/// <param name="Members">Every write that one of these members received and acknowledged since.</param>
internal sealed record Expectation(ChainedWrite Basis, long Since, IReadOnlyList<MemberService> Members)
{
    /// <summary>The start of the message when a write is missing.</summary>
    public const string Rule = "the cluster continues with the wrong history";

    /// <summary>Checks the state that a member has reached.</summary>
    /// <param name="head">The member's last write.</param>
    /// <param name="acknowledged">The writes that were acknowledged before the member's state was current.</param>
    /// <exception cref="ViolationException">It lacks a write.</exception>
    public void Check(ChainedWrite head, IEnumerable<ChainedWrite> acknowledged)
    {
        var required = acknowledged.Where(write => write.ReceivedAt > Since && Members.Any(member => member.Machine.Number == write.Machine)).Prepend(Basis);
        if (required.FirstOrDefault(write => !head.Includes(write)) is { } missing)
        {
            throw new ViolationException($"{Rule}: it ends with {head} and lacks {missing}");
        }
    }
}
