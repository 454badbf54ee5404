namespace Kv.Testing.History;

/// <summary>The result of a request as its client knows it.</summary>
[EditorBrowsable(EditorBrowsableState.Never)]
public enum Fate
{
    /// <summary>The request was answered.</summary>
    Answered,

    /// <summary>The request certainly had no effect: it was refused, or never sent.</summary>
    Failed,

    /// <summary>The request may have taken effect at any time since the call, may do so later, or never.</summary>
    Unknown,
}

/// <summary>One request in a client's history.</summary>
/// <param name="Client">The client, for messages only.</param>
/// <param name="Answer">The answer, if the outcome is <see cref="Fate.Answered"/>.</param>
/// <param name="Fate">The outcome as the client knows it.</param>
/// <param name="Call">Just before it was sent.</param>
/// <param name="Return">Just after it was answered; <see cref="Moment.Never"/> if the outcome is unknown.</param>
/// <param name="Connection">Identifies the connection and the member's process. Serializable reads on one connection must never see an older state.</param>
/// <param name="Note">The error, when there was one.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed record Operation(
    string Client, KvRequest Request, KvAnswer? Answer, Fate Fate, Moment Call, Moment Return, string Connection = "", string? Note = null)
{
    /// <summary>Whether this is a serializable read or a read at an earlier revision. Such reads are checked against the order of writes.</summary>
    public bool ReadsThePast => Request is KvRequest.Range { Serializable: true } or KvRequest.Range { Revision: > 0 };

    /// <inheritdoc/>
    public override string ToString()
    {
        var outcome = Fate switch
        {
            Fate.Answered => $"{Answer}{(Answer!.Revision == 0 ? "" : $" @{Answer.Revision}")}",
            Fate.Failed => $"failed: {Note}",
            _ => $"unknown{(Note is null ? "" : $": {Note}")}",
        };
        return $"[{Call}..{Return}] {Client}: {Request} -> {outcome}";
    }
}
