namespace Kv.Persistence.Platform;

/// <summary>Windows' prefix for long paths. .NET adds it where it is needed.</summary>
internal static class LongPaths
{
    /// <summary>Removes the prefix, after which Windows would not accept <c>/</c> as a separator.</summary>
    public static string WithoutPrefix(string path) => path switch
    {
        ['\\', '\\', '?', '\\', 'U', 'N', 'C', '\\', .. var share] => $@"\\{share}",
        ['\\', '\\', '?', '\\', _, ':', ..] => path[4..],
        _ => path,
    };
}
