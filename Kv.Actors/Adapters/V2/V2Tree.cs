using Kv.Actors.Adapters.Shared;
using Kv.Actors.Model;
using Kv.Actors.Mvcc;

namespace Kv.Actors.Adapters.V2;

/// <summary>The result of looking up a path.</summary>
/// <param name="Found">The node; null if it does not exist.</param>
/// <param name="Missing">The paths that do not exist, from the topmost ancestor down to the node itself.</param>
internal sealed record V2Lookup(V2Node? Found, IReadOnlyList<string> Missing);

/// <summary>Reads the v2 key tree in one state of the store. <see cref="V2Keys"/> describes the layout.</summary>
internal sealed class V2Tree(MvccRoot kv)
{
    private static readonly V2Node _root = new("/", null) { IsDirectory = true };

    /// <summary>The v2 index, which is the store's revision.</summary>
    public long Index => kv.CurrentRevision;

    /// <summary>The revision of the last change by a client; 0 if there was none.</summary>
    public long LastEventRevision => kv.Get(V2Keys.Event)?.ModRevision ?? 0;

    /// <summary>Reads a node. A directory comes with its children, or with all descendants if <paramref name="isRecursive"/> is set.</summary>
    public AdapterResult<V2Node> Get(string path, bool isRecursive)
    {
        var lookup = Find(path);
        if (!lookup.Ok)
        {
            return lookup.Error;
        }

        return lookup.Value.Found switch
        {
            null => Error(V2ErrorCode.KeyNotFound, lookup.Value.Missing[0]),
            { IsDirectory: true } directory => List(directory, isRecursive),
            var file => file,
        };
    }

    /// <summary>Looks up a path, starting at the root. It fails if an ancestor is a file.</summary>
    public AdapterResult<V2Lookup> Find(string path)
    {
        var (node, missing) = (_root, new List<string>());
        foreach (var step in StepsTo(path))
        {
            if (missing.Count == 0 && !node.IsDirectory)
            {
                return Error(V2ErrorCode.NotDirectory, node.Path);
            }

            if (missing.Count == 0 && kv.Get(V2Keys.Of(step)) is { } version)
            {
                node = V2Keys.ReadNode(version);
            }
            else
            {
                missing.Add(step);
            }
        }

        return new V2Lookup(missing.Count == 0 ? node : null, missing);
    }

    /// <summary>Whether the store has keys below a path, including those that an expired directory has left.</summary>
    public bool HasKeysBelow(string path) => kv.Count(V2Keys.Below(path)) > 0;

    /// <summary>Creates an error with this state's index.</summary>
    public V2Error Error(V2ErrorCode code, string cause) => new(code, cause, Index);

    /// <summary>For <c>/a/b</c>, returns <c>/a</c> and <c>/a/b</c>. For the root, returns nothing.</summary>
    private static IEnumerable<string> StepsTo(string path)
    {
        if (path == "/")
        {
            yield break;
        }

        for (var end = path.IndexOf('/', 1); end >= 0; end = path.IndexOf('/', end + 1))
        {
            yield return path[..end];
        }

        yield return path;
    }

    private static string ParentOf(string path) => path.LastIndexOf('/') is > 0 and var slash ? path[..slash] : "/";

    private V2Node List(V2Node directory, bool isRecursive)
    {
        var path = directory.Path.TrimEnd('/');
        var below = path + "/";
        var parents = new Dictionary<string, V2Node> { [directory.Path] = directory with { Nodes = [] } };
        var versions = kv.Range(new RangeQuery(V2Keys.Below(path))).Value!.Kvs;
        ValuePrefetch.Begin(versions);
        foreach (var version in versions)
        {
            var node = V2Keys.ReadNode(version);               // a directory's key sorts before those of its children
            if (!V2Node.IsHidden(node.Path, below) && parents.TryGetValue(ParentOf(node.Path), out var parent))
            {
                parent.Nodes.Add(node);
                if (isRecursive && node.IsDirectory)
                {
                    parents.Add(node.Path, node);
                }
            }
        }

        return parents[directory.Path];
    }
}
