namespace Kv.Actors.ZooKeeperTree;

/// <summary>ZooKeeper's rules for paths.</summary>
internal static class NodePath
{
    public const string Root = "/", System = "/zookeeper", Config = "/zookeeper/config", Quota = "/zookeeper/quota";

    /// <summary>Whether a node may have this path.</summary>
    public static bool IsValid(string path)
    {
        if (path is not ['/', ..])
        {
            return false;
        }

        foreach (var character in path)
        {
            if (character is <= '\u001f' or (>= '\u007f' and <= '\u009f') or (>= '\ud800' and <= '\uf8ff') or >= '\ufff0')
            {
                return false;
            }
        }

        var names = path.AsSpan(1);
        foreach (var name in names.Split('/'))
        {
            if (names[name] is "" or "." or "..")
            {
                return path == Root;
            }
        }

        return true;
    }

    /// <summary>Whether a path is one of the four that every tree has.</summary>
    public static bool IsBuiltIn(string path) => path is Root or System or Config or Quota;

    /// <summary>Returns the text before the last slash, or the root; null if the path has no slash or contains U+0000.</summary>
    public static string? ParentOf(string path) => path.Contains('\0', StringComparison.Ordinal) ? null : path.LastIndexOf('/') switch
    {
        < 0 => null,
        0 => Root,
        var slash => path[..slash],
    };
}
