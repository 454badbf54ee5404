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

    /// <summary>Returns the lease of a node with a time to live; otherwise none.</summary>
    public LeaseId LeaseOf(string path) => kv.Get(V2Keys.Of(path))?.Lease ?? LeaseId.None;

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

    /// <summary>Enumerates the children of a directory, except for hidden ones. Static, so that a slow client keeps no state of the store in memory.</summary>
    /// <param name="listed">Has the directory's descendants, in key order.</param>
    /// <param name="prefix">The directory's key and a slash.</param>
    private static IEnumerable<V2Node> ChildrenOf(RangeResult listed, byte[] prefix, bool isRecursive)
    {
        var found = listed.Kvs.BinarySearch(new KeyPosition(prefix));
        for (var i = found < 0 ? ~found : found; i < listed.Kvs.Length && listed.Kvs[i].Key.AsSpan().StartsWith(prefix); i++)
        {
            var version = listed.Kvs[i];
            var name = version.Key.AsSpan(prefix.Length);
            if (name.StartsWith((byte)'_') || name.Contains((byte)'/'))
            {
                continue;
            }

            var node = V2Keys.ReadNode(version);
            yield return isRecursive && node.IsDirectory ? node with { Nodes = ChildrenOf(listed, [.. version.Key, (byte)'/'], isRecursive) } : node;
        }
    }

    private V2Node List(V2Node directory, bool isRecursive)
    {
        var below = V2Keys.Below(directory.Path.TrimEnd('/'));
        var listed = kv.Range(new RangeQuery(below)).Value!;
        ValuePrefetch.Begin(listed.Kvs);
        return directory with { Nodes = ChildrenOf(listed, below.Key, isRecursive), ListBytes = listed.Count * nint.Size };
    }

    private readonly struct KeyPosition(byte[] key) : IComparable<KeyVersion>
    {
        public int CompareTo(KeyVersion? other) => key.AsSpan().SequenceCompareTo(other!.Key);
    }
}
