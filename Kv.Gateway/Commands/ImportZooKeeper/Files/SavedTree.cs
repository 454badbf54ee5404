namespace Kv.Gateway.Commands.ImportZooKeeper.Files;

/// <summary>ZooKeeper's nodes and sessions while its files are read. An operation costs as much as reading its path.</summary>
/// <remarks>
/// ZooKeeper writes a snapshot while it keeps changing the tree, so the snapshot may already show any change that the log repeats. The result is exact
/// nevertheless, because the log has absolute values and not increments: a creation replaces the node with its subtree, whose history follows in the log,
/// and a parent's counters never fall. A change of a missing node is skipped, because its deletion follows.
/// </remarks>
internal sealed class SavedTree
{
    /// <summary>The paths of the ephemeral nodes that each session has created. Some may have been deleted or replaced since.</summary>
    private readonly Dictionary<long, HashSet<string>> _ephemerals = [];

    /// <summary>Creates a tree with only a root.</summary>
    public SavedTree(SavedNode root) => Root = root;

    public SavedNode Root { get; }

    /// <summary>The ids of the open sessions.</summary>
    public HashSet<long> Sessions { get; init; } = [];

    /// <summary>Creates the tree of a new ZooKeeper.</summary>
    public static SavedTree CreateEmpty()
    {
        var tree = new SavedTree(new SavedNode { Data = [], Acl = SavedNode.OpenAcl });
        foreach (var path in (string[])["/zookeeper", "/zookeeper/quota", "/zookeeper/config"])
        {
            tree.Put(path, new SavedNode { Data = [], Acl = SavedNode.OpenAcl });
        }

        return tree;
    }

    /// <summary>Returns the node at a path; null if there is none.</summary>
    public SavedNode? Find(string path) => path == "/" ? Root : ParentOf(path, out var name)?.Children?.GetValueOrDefault(name);

    /// <summary>Adds or replaces a node, and leaves its parent's Stat alone.</summary>
    /// <returns>The parent; null if it is missing.</returns>
    public SavedNode? Put(string path, SavedNode node)
    {
        if (ParentOf(path, out var name) is not { } parent)
        {
            return null;
        }

        parent.Children ??= new(StringComparer.Ordinal);
        parent.Children[name] = node;
        if (node.Session != 0)
        {
            if (!_ephemerals.TryGetValue(node.Session, out var paths))
            {
                paths = new(StringComparer.Ordinal);
                _ephemerals[node.Session] = paths;
            }

            paths.Add(path);
        }

        return parent;
    }

    /// <summary>Replays a creation.</summary>
    /// <param name="creations">The parent's <see cref="SavedNode.Creations"/> afterwards.</param>
    /// <returns>False if the parent is missing.</returns>
    public bool Create(string path, SavedNode node, int creations)
    {
        var parent = Put(path, node);
        if (parent is null)
        {
            return false;
        }

        parent.Creations = Math.Max(parent.Creations, creations);
        parent.Pzxid = Math.Max(parent.Pzxid, node.Czxid);
        return true;
    }

    /// <summary>Replays a deletion.</summary>
    /// <returns>False if the node is missing.</returns>
    public bool Delete(string path, long zxid)
    {
        if (ParentOf(path, out var name) is not { } parent)
        {
            return false;
        }

        parent.Pzxid = Math.Max(parent.Pzxid, zxid);
        return parent.Children?.Remove(name) ?? false;
    }

    /// <summary>Ends a session, and deletes its ephemeral nodes.</summary>
    /// <returns>The number of nodes deleted.</returns>
    public int CloseSession(long session, long zxid)
    {
        Sessions.Remove(session);
        _ephemerals.Remove(session, out var paths);
        if (paths is null)
        {
            return 0;
        }

        var deleted = 0;
        foreach (var path in paths)
        {
            var isStillOwned = Find(path)?.Session == session;
            if (isStillOwned)
            {
                Delete(path, zxid);
                deleted++;
            }
        }

        return deleted;
    }

    /// <summary>Ends all sessions, including those that only an ephemeral node names.</summary>
    /// <returns>The number of nodes deleted.</returns>
    public int CloseAllSessions(long zxid) => Sessions.Union(_ephemerals.Keys).ToList().Sum(session => CloseSession(session, zxid));

    /// <summary>Lists all nodes: a parent before its children, and these by name.</summary>
    public IEnumerable<(string Path, SavedNode Node)> Walk()
    {
        var waiting = new Stack<(string Path, SavedNode Node)>([("/", Root)]);
        while (waiting.TryPop(out var next))
        {
            yield return next;
            if (next.Node.Children is { } children)
            {
                foreach (var (name, child) in children.OrderByDescending(static child => child.Key, StringComparer.Ordinal))
                {
                    waiting.Push((next.Node == Root ? $"/{name}" : $"{next.Path}/{name}", child));
                }
            }
        }
    }

    /// <exception cref="InvalidDataException">The path is not that of a node below the root.</exception>
    private SavedNode? ParentOf(string path, out string name)
    {
        if (path is not ['/', .., not '/'] || path.Contains("//", StringComparison.Ordinal))
        {
            throw new InvalidDataException($"\"{path[..Math.Min(path.Length, 200)]}\" is not a valid path");
        }

        var node = Root;
        var rest = path.AsSpan(1);
        for (var slash = rest.IndexOf('/'); slash >= 0; slash = rest.IndexOf('/'))
        {
            if (node.Children is null || !node.Children.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(rest[..slash], out node))
            {
                name = "";
                return null;
            }

            rest = rest[(slash + 1)..];
        }

        name = rest.ToString();
        return node;
    }
}
