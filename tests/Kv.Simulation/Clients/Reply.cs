namespace Kv.Simulation.Clients;

/// <summary>The result of a call as the client knows it.</summary>
internal enum Ending
{
    /// <summary>There is a response, which may be a definite error from the node.</summary>
    Answered,

    /// <summary>The call had no effect, as no member received it.</summary>
    Refused,

    /// <summary>The call timed out or the connection broke. It may have taken effect, may do so later, or never.</summary>
    Unknown,
}

/// <summary>The result of a call with its answer.</summary>
/// <param name="How">How it ended.</param>
/// <param name="Value">The answer, if it has one.</param>
internal readonly record struct Reply<T>(Ending How, T? Value)
{
    /// <summary>Whether there is an answer.</summary>
    public bool Answered => How == Ending.Answered;
}
