namespace Kv.Actors.ZooKeeperTree;

/// <summary>Why an entry changed nothing.</summary>
internal enum TreeRefusal
{
    None,

    /// <summary>The session has ended, belongs to a replaced history, or has another password.</summary>
    SessionExpired,

    /// <summary>The session has a newer connection.</summary>
    SessionMoved,

    /// <summary>The new session's id is that of an existing lease.</summary>
    IdInUse,

    /// <summary>The client has seen a zxid that this cluster has not reached.</summary>
    ClientIsAhead,

    /// <summary>The tree cannot be created, because other keys are under its prefix.</summary>
    PrefixInUse,

    /// <summary>An import is in progress.</summary>
    Importing,

    /// <summary>The entry or a stored record is damaged.</summary>
    Damaged,
}

/// <summary>The response to an entry of <see cref="TreeModule"/>.</summary>
internal sealed record TreeResponse(TreeRefusal Refusal = TreeRefusal.None)
{
    /// <summary>The session that was opened or resumed.</summary>
    public SessionRecord? Session { get; init; }

    /// <summary>The results of write requests, in their order.</summary>
    public IReadOnlyList<WriteResult> Writes { get; init; } = [];

    /// <summary>The zxid at which a session was closed.</summary>
    public long Zxid { get; init; }
}
