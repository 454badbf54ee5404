using System.Net;
using System.Text.Json;

namespace Kv.Gateway.Peers;

/// <summary>The response to a GET request at a peer URL. It may come from any server.</summary>
/// <param name="Cluster">The cluster id in its header, in hex; null without one.</param>
internal sealed record PeerPage(HttpStatusCode Status, string? Cluster, string Body)
{
    /// <summary>The key that the server has proved; empty if it has none, or was not asked for it.</summary>
    public string Key { get; init; } = "";

    /// <summary>Returns a text field of the body; null if the body is not a JSON object with that field.</summary>
    public string? Field(string name)
    {
        try
        {
            using var json = JsonDocument.Parse(Body);
            var root = json.RootElement;
            return root.ValueKind == JsonValueKind.Object && root.TryGetProperty(name, out var field) && field.ValueKind == JsonValueKind.String
                ? field.GetString()
                : null;
        }
        catch (Exception malformed) when (malformed is JsonException or InvalidOperationException)
        {
            return null;
        }
    }
}
