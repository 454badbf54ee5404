namespace Kv.Actors.Adapters.V2;

/// <summary>A change of the v2 key tree. It is both the response to the writer and the event for waiting clients.</summary>
/// <param name="Action">For example <c>set</c>, <c>compareAndSwap</c> or <c>expire</c>.</param>
/// <param name="Node">The node after the change.</param>
/// <param name="Before">The node before the change; null if it did not exist.</param>
internal sealed record V2Event(string Action, V2Node Node, V2Node? Before = null)
{
    /// <summary>Whether waiting clients are not notified: a TTL was refreshed, or the children of an expired directory were removed.</summary>
    public bool IsSilent { get; init; }

    /// <summary>Fills in the revision of the change.</summary>
    public V2Event At(long revision) => this with { Node = Node.At(revision) };

    /// <summary>Whether a client that waits for a path is notified.</summary>
    /// <param name="isRecursive">Whether it also waits for all nodes below the path that are not hidden.</param>
    public bool Concerns(string path, bool isRecursive)
    {
        var below = path == "/" ? "/" : path + "/";
        return !IsSilent
            && (Node.Path == path
                || (isRecursive && Node.Path.StartsWith(below, StringComparison.Ordinal) && !V2Node.IsHidden(Node.Path, below))
                || (Action is "delete" or "expire" && path.StartsWith(Node.Path + "/", StringComparison.Ordinal)));
    }
}
