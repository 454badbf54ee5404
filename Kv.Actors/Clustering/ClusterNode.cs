using System.Buffers;
using System.Text;
using System.Text.Json;
using Kv.Actors.Model;

namespace Kv.Actors.Clustering;

/// <summary>A node of the Akka cluster in the store: one key, which is deleted when the node's lease expires.</summary>
/// <remarks><code>
///  akka/nodes/10.0.0.1:2380 = {"uid":-71203,"system":"kv","akka":"1.5.75","in":true}
/// </code></remarks>
/// <param name="Address">Host and port.</param>
/// <param name="Uid">Identifies this run of the actor system.</param>
internal sealed record ClusterNode(string Address, int Uid)
{
    /// <summary>The prefix of all nodes' keys.</summary>
    public const string Prefix = AkkaKeys.Nodes;

    /// <summary>Name of its actor system.</summary>
    public string System { get; init; } = "";

    /// <summary>Its version of Akka.NET.</summary>
    public string Akka { get; init; } = "";

    /// <summary>Number of times that this run has restarted its join because no node admitted it.</summary>
    public int Attempt { get; init; }

    /// <summary>Whether it has joined, so that other nodes can join through it.</summary>
    public bool IsIn { get; init; }

    /// <summary>Whether it is evicted because other nodes cannot reach it. It then leaves and rejoins.</summary>
    public bool IsEvicted { get; init; }

    /// <summary>Nodes that this one cannot reach, although their leases are alive.</summary>
    public IReadOnlyList<string> Misses { get; init; } = [];

    /// <summary>Revision at which the key was created, which orders the nodes by age.</summary>
    public long Created { get; init; }

    /// <summary>Revision of the key's last change.</summary>
    public long Modified { get; init; }

    /// <summary>The key.</summary>
    public string Key => Prefix + Address;

    /// <summary>The value.</summary>
    public byte[] ToJson()
    {
        var buffer = new ArrayBufferWriter<byte>();
        using (var json = new Utf8JsonWriter(buffer))
        {
            json.WriteStartObject();
            json.WriteNumber("uid", Uid);
            json.WriteString("system", System);
            json.WriteString("akka", Akka);
            json.WriteBoolean("in", IsIn);
            if (Attempt > 0)
            {
                json.WriteNumber("attempt", Attempt);
            }

            if (IsEvicted)
            {
                json.WriteBoolean("out", true);
            }

            if (Misses.Count > 0)
            {
                json.WriteStartArray("misses");
                foreach (var missed in Misses)
                {
                    json.WriteStringValue(missed);
                }

                json.WriteEndArray();
            }

            json.WriteEndObject();
        }

        return buffer.WrittenSpan.ToArray();
    }

    /// <summary>Reads a key and its value; null if they do not describe a node.</summary>
    public static ClusterNode? Parse(ReadOnlySpan<byte> key, ReadOnlyMemory<byte> value, long created, long modified)
    {
        try
        {
            using var json = JsonDocument.Parse(value);
            var node = json.RootElement;
            return new ClusterNode(Encoding.UTF8.GetString(key[Prefix.Length..]), node.GetProperty("uid").GetInt32())
            {
                System = node.GetProperty("system").GetString() ?? "",
                Akka = node.GetProperty("akka").GetString() ?? "",
                IsIn = node.GetProperty("in").GetBoolean(),
                Attempt = node.TryGetProperty("attempt", out var attempt) ? attempt.GetInt32() : 0,
                IsEvicted = node.TryGetProperty("out", out var asked) && asked.GetBoolean(),
                Misses = node.TryGetProperty("misses", out var misses) ? [.. misses.EnumerateArray().Select(static missed => missed.GetString() ?? "")] : [],
                Created = created,
                Modified = modified,
            };
        }
        catch (Exception wrong) when (wrong is JsonException or InvalidOperationException or KeyNotFoundException or FormatException)
        {
            return null;
        }
    }
}
