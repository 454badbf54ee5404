namespace Kv.Actors.Adapters.V2;

/// <summary>The operations on the v2 key tree.</summary>
internal enum V2Operation
{
    /// <summary>Reads a node, or waits for a change.</summary>
    Get,

    /// <summary>Creates or changes the node at a path.</summary>
    Set,

    /// <summary>Creates a node in a directory and names it after the next index, so that the names sort by creation.</summary>
    CreateInOrder,

    /// <summary>Deletes a node.</summary>
    Delete,
}

/// <summary>A validated request to the v2 key tree.</summary>
/// <param name="Path">The node's path, with a leading slash and no trailing one.</param>
internal sealed record V2Request(V2Operation Operation, string Path)
{
    /// <summary>The new value of a file.</summary>
    public string Value { get; init; } = "";

    /// <summary>The time to live; null if the node does not expire.</summary>
    public uint? TtlSeconds { get; init; }

    public bool IsDirectory { get; init; }

    public bool IsRecursive { get; init; }

    /// <summary>Whether the read is linearizable.</summary>
    public bool IsQuorum { get; init; }

    public bool IsWait { get; init; }

    /// <summary>The first index to wait for; 0 for the next change.</summary>
    public long WaitIndex { get; init; }

    /// <summary>Whether a wait continues after the first event.</summary>
    public bool IsStream { get; init; }

    /// <summary>True if the node must exist, false if it must not, null for either.</summary>
    public bool? MustExist { get; init; }

    /// <summary>The value that the file must have; null for any.</summary>
    public string? PreviousValue { get; init; }

    /// <summary>The index that the file's last change must have; 0 for any.</summary>
    public long PreviousIndex { get; init; }

    /// <summary>Whether only the time to live changes.</summary>
    public bool IsRefresh { get; init; }

    /// <summary>Whether the response omits the node.</summary>
    public bool IsBrief { get; init; }

    /// <summary>Whether the file is compared before it is changed.</summary>
    public bool IsCompare => PreviousValue is not null || PreviousIndex > 0;
}
