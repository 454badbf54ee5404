namespace Kv.Actors.Raft;

/// <summary>Roles of a node.</summary>
public enum Role : byte
{
    /// <summary>Follows a leader, or waits for one.</summary>
    Follower,

    /// <summary>Asks whether it could win an election, before raising its term.</summary>
    PreCandidate,

    /// <summary>Asks for votes.</summary>
    Candidate,

    /// <summary>Takes proposals and replicates them.</summary>
    Leader,
}
