namespace Kv.Gateway.Commands.Recover;

/// <summary>The state of a former peer, as a recovery sees it, from the least to the most serious.</summary>
internal enum PeerState
{
    /// <summary>Nothing answers at its URL, or something that is not a member of this cluster.</summary>
    Gone,

    /// <summary>It runs without a leader.</summary>
    Leaderless,

    /// <summary>It may run and have a leader.</summary>
    Unknown,

    /// <summary>It has a leader, so its cluster has a majority.</summary>
    HasLeader,
}

/// <summary>The answer of a former peer.</summary>
/// <param name="Text">The answer as a clause about that member, for the operator.</param>
internal sealed record PeerReport(PeerState State, string Text);
