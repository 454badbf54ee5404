namespace Kv.Actors.Raft;

/// <summary>Results of a proposal.</summary>
public enum ProposeStatus : byte
{
    /// <summary>Appended to the leader's log; it may still be lost if the leader changes before it commits.</summary>
    Accepted,

    /// <summary>Sent to the leader; this node learns nothing more until it is applied.</summary>
    Forwarded,

    /// <summary>There is no known leader, or an election is in progress.</summary>
    NoLeader,

    /// <summary>This leader was removed from the membership.</summary>
    NotMember,

    /// <summary>Leadership is being handed over.</summary>
    Transferring,

    /// <summary>A membership change cannot start now: an earlier one is not applied, or the joint phase does not allow it. An empty
    /// entry took its place.</summary>
    ConfChangeRefused,
}

/// <summary>The result of a proposal with its place in the log.</summary>
/// <param name="Status">The outcome.</param>
/// <param name="Term">The leader's term when accepted, else 0.</param>
/// <param name="Index">Index of the first entry when accepted, else 0.</param>
public readonly record struct ProposeResult(ProposeStatus Status, ulong Term = 0, ulong Index = 0)
{
    /// <summary>Whether the entry is in the log as it was proposed.</summary>
    public bool IsAccepted => Status == ProposeStatus.Accepted;

    /// <summary>Whether nothing was appended or sent, so that the caller may try again.</summary>
    public bool IsDropped => Status is not (ProposeStatus.Accepted or ProposeStatus.Forwarded or ProposeStatus.ConfChangeRefused);
}

/// <summary>Results of a read request.</summary>
public enum ReadStatus : byte
{
    /// <summary>Answered at once: <see cref="ReadIndexResult.Index"/> is the index to wait for.</summary>
    Answered,

    /// <summary>The answer comes with a later <see cref="Ready.Reads"/>, unless the leader or a message is lost: the caller retries.</summary>
    Waiting,

    /// <summary>There is no leader to ask.</summary>
    NoLeader,
}

/// <summary>The result of a read request.</summary>
/// <param name="Status">The outcome.</param>
/// <param name="Index">The read may be served once this is applied; only when answered.</param>
public readonly record struct ReadIndexResult(ReadStatus Status, ulong Index = 0);
