namespace Kv.Actors.ZooKeeperTree;

/// <summary>The state of an import after a step.</summary>
internal enum ImportStage
{
    /// <summary>There is no unfinished import to abandon.</summary>
    None,

    /// <summary>Nodes are expected, and no session can be opened.</summary>
    Loading,

    /// <summary>All nodes are there, and clients can connect.</summary>
    Complete,

    /// <summary>The step has deleted the nodes of an unfinished import.</summary>
    Abandoned,
}

/// <summary>The response to a step of <see cref="TreeImport"/>.</summary>
/// <param name="Stage">The state of the import.</param>
/// <param name="Nodes">The number of nodes imported so far.</param>
/// <param name="BatchBytes">The size of the next batch, which the proposing member fills in. A single node may be larger.</param>
internal sealed record ImportProgress(ImportStage Stage, long Nodes = 0, int BatchBytes = 0);

/// <summary>The response to a step that has changed nothing, with the reason for the user.</summary>
internal sealed record ImportRefusal(string Message);
