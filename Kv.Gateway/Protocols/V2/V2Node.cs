using System.Text.Json;
using System.Text.Json.Serialization;

namespace Kv.Gateway.V2;

/// <summary>A file or directory of the v2 key tree. In the store 0 stands for the revision that wrote it.</summary>
/// <param name="Path">With a slash in front; the root is <c>/</c>.</param>
/// <param name="Value">A file's text; null for a directory.</param>
/// <param name="Created">Index at which it was made.</param>
/// <param name="Modified">Index of its last change.</param>
/// <param name="Expires">Its end; null for none.</param>
internal sealed record V2Node(string Path, string? Value, long Created = 0, long Modified = 0, DateTimeOffset? Expires = null)
{
    /// <summary>Set for a directory; a node in a delete's answer has neither that nor a value.</summary>
    public bool IsDirectory { get; init; }

    /// <summary>The content of a directory, if it was requested.</summary>
    [JsonIgnore]
    public List<V2Node> Nodes { get; init; } = [];

    /// <summary>The node as the revision wrote it.</summary>
    public V2Node At(long revision) => this with { Created = Created == 0 ? revision : Created, Modified = Modified == 0 ? revision : Modified };

    /// <summary>Writes the node as etcd's v2 API has it.</summary>
    public void WriteTo(Utf8JsonWriter json, DateTimeOffset now)
    {
        json.WriteStartObject();
        if (Path != "/")
        {
            json.WriteString("key", Path);
        }

        if (Value is not null)
        {
            json.WriteString("value", Value);
        }

        if (IsDirectory)
        {
            json.WriteBoolean("dir", true);
        }

        if (Expires is { } end)
        {
            json.WriteString("expiration", end.UtcDateTime.ToString("O"));
            json.WriteNumber("ttl", Math.Max(1, (long)Math.Ceiling((end - now).TotalSeconds)));
        }

        if (Nodes.Count > 0)
        {
            json.WriteStartArray("nodes");
            Nodes.ForEach(node => node.WriteTo(json, now));
            json.WriteEndArray();
        }

        if (Path != "/")
        {
            json.WriteNumber("modifiedIndex", Modified);
            json.WriteNumber("createdIndex", Created);
        }

        json.WriteEndObject();
    }
}

/// <summary>A change of the v2 key tree: the response to its client, and the event for waiting ones.</summary>
/// <param name="Action">Such as <c>set</c>, <c>compareAndSwap</c>, <c>expire</c>.</param>
/// <param name="Node">After it.</param>
/// <param name="Before">Before it; null if there was none.</param>
internal sealed record V2Event(string Action, V2Node Node, V2Node? Before = null)
{
    /// <summary>Whether waiting clients are not notified: a TTL was refreshed, or the content of an expired directory was removed.</summary>
    public bool IsSilent { get; init; }

    /// <summary>The event as the revision made it.</summary>
    public V2Event At(long revision) => this with { Node = Node.At(revision) };

    /// <summary>Whether a client that waits for a path is notified.</summary>
    /// <param name="path">The path.</param>
    /// <param name="isRecursive">Whether it waits for all below as well, except what lies under a name with an underscore in front.</param>
    public bool Concerns(string path, bool isRecursive)
    {
        var below = path == "/" ? "/" : path + "/";
        return !IsSilent
            && (Node.Path == path
                || (isRecursive && Node.Path.StartsWith(below, StringComparison.Ordinal) && !V2Tree.IsHidden(Node.Path, below))
                || (Action is "delete" or "expire" && path.StartsWith(Node.Path + "/", StringComparison.Ordinal)));
    }
}
