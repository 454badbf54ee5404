namespace Kv.Gateway.Commands.ImportZooKeeper.Files;

/// <summary>The tree of a stopped ZooKeeper, without the parts that are not imported.</summary>
/// <param name="Tree">The nodes, each with an ACL.</param>
/// <param name="LastZxid">The zxid of the last transaction. The ephemeral nodes count as deleted by the next one.</param>
internal sealed record LoadedTree(SavedTree Tree, long LastZxid)
{
    /// <summary>The snapshot that was used; null if there was none.</summary>
    public SavedFile? Snapshot { get; init; }

    /// <summary>The number of transactions replayed after the snapshot.</summary>
    public int Transactions { get; init; }

    /// <summary>The number of sessions dropped.</summary>
    public int Sessions { get; init; }

    /// <summary>The number of ephemeral nodes dropped.</summary>
    public int Ephemerals { get; init; }

    /// <summary>The number of quotas dropped.</summary>
    public int Quotas { get; init; }

    /// <summary>Sentences about the files that the user should read.</summary>
    public IReadOnlyList<string> Notes { get; init; } = [];
}
