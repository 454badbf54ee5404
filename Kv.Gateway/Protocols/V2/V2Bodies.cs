using System.Text.Json;
using Kv.Actors.Adapters.V2;

namespace Kv.Gateway.V2;

/// <summary>Writes events and errors in the JSON format of etcd's v2 keys API.</summary>
internal static class V2Bodies
{
    /// <summary>Writes an event.</summary>
    /// <param name="json">The writer.</param>
    /// <param name="change">The event.</param>
    /// <param name="isBrief">Whether to omit the nodes.</param>
    /// <param name="now">The time from which each remaining TTL is computed.</param>
    public static void WriteEvent(Utf8JsonWriter json, V2Event change, bool isBrief, DateTimeOffset now)
    {
        json.WriteStartObject();
        json.WriteString("action", change.Action);
        if (!isBrief)
        {
            json.WritePropertyName("node");
            WriteNode(json, change.Node, now);
            if (change.Before is { } before)
            {
                json.WritePropertyName("prevNode");
                WriteNode(json, before, now);
            }
        }

        json.WriteEndObject();
    }

    /// <summary>Writes the response to a read, as <see cref="Http.JsonSteps"/>.</summary>
    public static IEnumerable<long> WriteRead(Utf8JsonWriter json, V2Node node, DateTimeOffset now)
    {
        json.WriteStartObject();
        json.WriteString("action", "get");
        json.WritePropertyName("node");
        foreach (var written in WriteTree(json, node, now))
        {
            yield return node.ListBytes + (sizeof(char) * (written.Value?.Length ?? 0L));
        }

        json.WriteEndObject();
    }

    public static void WriteError(Utf8JsonWriter json, V2Error error)
    {
        json.WriteStartObject();
        json.WriteNumber("errorCode", (int)error.Code);
        json.WriteString("message", Text(error.Code));
        json.WriteString("cause", error.Cause);
        json.WriteNumber("index", error.Index);
        json.WriteEndObject();
    }

    /// <summary>Writes a node with its descendants, and pauses after each of them.</summary>
    private static IEnumerable<V2Node> WriteTree(Utf8JsonWriter json, V2Node node, DateTimeOffset now)
    {
        BeginNode(json, node, now);
        var hasChildren = false;
        foreach (var child in node.Nodes)
        {
            if (!hasChildren)
            {
                json.WriteStartArray("nodes");
                hasChildren = true;
            }

            foreach (var written in WriteTree(json, child, now))
            {
                yield return written;
            }
        }

        if (hasChildren)
        {
            json.WriteEndArray();
        }

        EndNode(json, node);
        yield return node;
    }

    private static void WriteNode(Utf8JsonWriter json, V2Node node, DateTimeOffset now)
    {
        BeginNode(json, node, now);
        EndNode(json, node);
    }

    private static void BeginNode(Utf8JsonWriter json, V2Node node, DateTimeOffset now)
    {
        json.WriteStartObject();
        if (node.Path != "/")
        {
            json.WriteString("key", node.Path);
        }

        if (node.Value is not null)
        {
            json.WriteString("value", node.Value);
        }

        if (node.IsDirectory)
        {
            json.WriteBoolean("dir", true);
        }

        if (node.Expires is { } end)
        {
            json.WriteString("expiration", end.UtcDateTime.ToString("O"));
            json.WriteNumber("ttl", Math.Max(1, (long)Math.Ceiling((end - now).TotalSeconds)));
        }
    }

    private static void EndNode(Utf8JsonWriter json, V2Node node)
    {
        if (node.Path != "/")
        {
            json.WriteNumber("modifiedIndex", node.Modified);
            json.WriteNumber("createdIndex", node.Created);
        }

        json.WriteEndObject();
    }

    private static string Text(V2ErrorCode code) => code switch
    {
        V2ErrorCode.KeyNotFound => "Key not found",
        V2ErrorCode.CompareFailed => "Compare failed",
        V2ErrorCode.NotFile => "Not a file",
        V2ErrorCode.NotDirectory => "Not a directory",
        V2ErrorCode.KeyExists => "Key already exists",
        V2ErrorCode.RootReadOnly => "Root is read only",
        V2ErrorCode.NotEmpty => "Directory not empty",
        V2ErrorCode.NoUser => "The request requires user authentication",
        V2ErrorCode.NoPreviousValue => "PrevValue is Required in POST form",
        V2ErrorCode.NoTtlNumber => "The given TTL in POST form is not a number",
        V2ErrorCode.NoIndexNumber => "The given index in POST form is not a number",
        V2ErrorCode.InvalidField => "Invalid field",
        V2ErrorCode.InvalidForm => "Invalid POST form",
        V2ErrorCode.ValueOnRefresh => "Value provided on refresh",
        V2ErrorCode.NoTtlOnRefresh => "A TTL must be provided on refresh",
        V2ErrorCode.RaftError => "Raft Internal Error",
        V2ErrorCode.IndexCleared => "The event in requested index is outdated and cleared",
        _ => throw new ArgumentOutOfRangeException(nameof(code), code, "an error without a text: add its row here"),
    };
}
