using System.Text.Json.Serialization;

namespace Kv.Actors.Adapters.V2;

/// <summary>A file or directory of the v2 key tree. In the stored form, an index of 0 means the revision that wrote the node.</summary>
/// <param name="Path">Starts with a slash; the root is <c>/</c>.</param>
/// <param name="Value">A file's text; null for a directory.</param>
/// <param name="Created">The index at which it was created.</param>
/// <param name="Modified">The index of its last change.</param>
/// <param name="Expires">When it expires; null for never.</param>
internal sealed record V2Node(string Path, string? Value, long Created = 0, long Modified = 0, DateTimeOffset? Expires = null)
{
    /// <summary>Whether it is a directory. A deleted file has no value either.</summary>
    public bool IsDirectory { get; init; }

    /// <summary>A directory's children, if they were requested. They are decoded while they are enumerated.</summary>
    [JsonIgnore]
    public IEnumerable<V2Node> Nodes { get; init; } = [];

    /// <summary>The memory that <see cref="Nodes"/> holds, with all descendants. Set only for the directory that was requested.</summary>
    [JsonIgnore]
    public long ListBytes { get; init; }

    /// <summary>Whether a path has a name with a leading underscore below a directory. Listings and recursive waits skip such paths.</summary>
    /// <param name="below">The directory, with a trailing slash.</param>
    public static bool IsHidden(string path, string below) => path.IndexOf("/_", below.Length - 1, StringComparison.Ordinal) >= 0;

    /// <summary>Replaces each index of 0 by the revision that wrote the node.</summary>
    public V2Node At(long revision) => this with { Created = Created == 0 ? revision : Created, Modified = Modified == 0 ? revision : Modified };

    /// <summary>Returns the node as the event of its deletion shows it.</summary>
    public V2Node AsDeleted() => new(Path, null, Created) { IsDirectory = IsDirectory };
}
