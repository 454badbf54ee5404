using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Json;
using Kv.Actors.Model;
using Kv.Actors.Settings;

namespace Kv.Actors.Clustering;

/// <summary>A node of the Akka cluster in the store: its registration, and a heartbeat key that exists while the node may run its actors.</summary>
/// <remarks><code>
///  akka/nodes/10.0.0.1:2380       = {"uid":-71203,"system":"kv","akka":"1.5.75","in":true,"lease":3,"down-after":20000}     lease of an hour
///  akka/nodes/10.0.0.1:2380/lease = {"uid":-71203,"system":"kv","akka":"1.5.75","in":false}                                 short lease
/// </code>
/// A node of release 0.1.0 has only the first key, with the short lease and without the last two fields. It takes a heartbeat key for a node that is
/// still joining, and so ignores it.
/// </remarks>
/// <param name="Address">Host and port.</param>
/// <param name="Uid">Identifies this run of the actor system.</param>
internal sealed record ClusterNode(string Address, int Uid)
{
    /// <summary>The prefix of all nodes' keys.</summary>
    public const string Prefix = AkkaKeys.Nodes;

    private const string HeartbeatSuffix = "/lease";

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

    /// <summary>The node's settings; null for a node of release 0.1.0, which cannot be suspended.</summary>
    public NodeTimeouts? Timeouts { get; init; }

    /// <summary>Whether this is a heartbeat key.</summary>
    public bool IsHeartbeat { get; init; }

    /// <summary>The node's heartbeat key in the same view; null if it has none.</summary>
    public ClusterNode? Heartbeat { get; init; }

    /// <summary>Whether its lease has ended although it is registered: it is suspended, or its process is gone.</summary>
    public bool IsSilent => Timeouts is not null && Heartbeat is null;

    /// <summary>The lease that the key is attached to.</summary>
    public long Lease { get; init; }

    /// <summary>Revision at which the key was created, which orders the nodes by age.</summary>
    public long Created { get; init; }

    /// <summary>Revision of the key's last change.</summary>
    public long Modified { get; init; }

    public string Key => IsHeartbeat ? Prefix + Address + HeartbeatSuffix : Prefix + Address;

    /// <summary>The host of its address.</summary>
    public string Host => Address[..Address.LastIndexOf(':')];

    /// <summary>The port of its address.</summary>
    public int Port => int.Parse(Address.AsSpan(Address.LastIndexOf(':') + 1), CultureInfo.InvariantCulture);

    /// <summary>Creates this node's heartbeat key.</summary>
    public ClusterNode ToHeartbeat(long lease) => new(Address, Uid) { System = System, Akka = Akka, IsHeartbeat = true, Lease = lease };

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

            if (Timeouts is { } timeouts)
            {
                json.WriteNumber("lease", (int)timeouts.Lease.TotalSeconds);
                json.WriteNumber("down-after", (int)timeouts.DownAfter.TotalMilliseconds);
            }

            json.WriteEndObject();
        }

        return buffer.WrittenSpan.ToArray();
    }

    /// <summary>Reads a key and its value; null if they do not describe a node. A key without a lease is a copy, because nodes write none.</summary>
    public static ClusterNode? Parse(ReadOnlySpan<byte> key, ReadOnlyMemory<byte> value, long created, long modified, long lease)
    {
        var name = Encoding.UTF8.GetString(key[Prefix.Length..]);
        var isHeartbeat = name.EndsWith(HeartbeatSuffix, StringComparison.Ordinal);
        var address = isHeartbeat ? name[..^HeartbeatSuffix.Length] : name;
        if (lease == 0 || !IsAddress(address))
        {
            return null;
        }

        try
        {
            using var json = JsonDocument.Parse(value);
            var node = json.RootElement;
            return new ClusterNode(address, node.GetProperty("uid").GetInt32())
            {
                System = node.GetProperty("system").GetString() ?? "",
                Akka = node.GetProperty("akka").GetString() ?? "",
                IsIn = node.GetProperty("in").GetBoolean(),
                Attempt = node.TryGetProperty("attempt", out var attempt) ? attempt.GetInt32() : 0,
                IsEvicted = node.TryGetProperty("out", out var asked) && asked.GetBoolean(),
                Misses = node.TryGetProperty("misses", out var misses) ? [.. misses.EnumerateArray().Select(static missed => missed.GetString() ?? "")] : [],
                Timeouts = node.TryGetProperty("down-after", out var downAfter)
                    ? new NodeTimeouts(TimeSpan.FromSeconds(node.GetProperty("lease").GetInt32()), TimeSpan.FromMilliseconds(downAfter.GetInt32()))
                    : null,
                IsHeartbeat = isHeartbeat,
                Lease = lease,
                Created = created,
                Modified = modified,
            };
        }
        catch (Exception wrong) when (wrong is JsonException or InvalidOperationException or KeyNotFoundException or FormatException)
        {
            return null;
        }
    }

    private static bool IsAddress(string text) =>
        text.LastIndexOf(':') is > 0 and var colon && Uri.CheckHostName(text[..colon]) != UriHostNameType.Unknown
        && ushort.TryParse(text.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out _);
}
