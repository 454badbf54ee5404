using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>The keys of one projection, and the format of its offset.</summary>
/// <remarks><code>
///  akka/projections/NAME/offset    {"version":1,"tag":"order","offset":1310721}    missing: the projection starts over
///  akka/projections/NAME/owner     the process that runs it, and a random id       with that process's lease
///  akka/projections/NAME/failure   why it makes no progress, for all nodes' health checks
///  akka/read-models/NAME/KEY       written by the handler
/// </code></remarks>
internal sealed class ProjectionKeys(EventKeys keys, KvProjectionOptions options)
{
    private const int Version = 1;

    public byte[] Offset { get; } = [.. keys.ProjectionOf(options.Name), .. "offset"u8];

    public byte[] Owner { get; } = [.. keys.ProjectionOf(options.Name), .. "owner"u8];

    public byte[] Failure { get; } = [.. keys.ProjectionOf(options.Name), .. "failure"u8];

    /// <summary>The prefix of the read model.</summary>
    public byte[] Model { get; } = keys.ReadModelOf(options.Name);

    private string Advice => $"Give the projection a new name, or rebuild it by deleting the key {Encoding.UTF8.GetString(Offset)}.";

    public byte[] EncodeOffset(long offset) =>
        Encoding.UTF8.GetBytes(new JsonObject { ["version"] = Version, ["tag"] = options.Tag, ["offset"] = offset }.ToJsonString());

    /// <param name="stored">The key <see cref="Offset"/>.</param>
    /// <exception cref="InvalidDataException">The value is damaged, or belongs to other events.</exception>
    public long DecodeOffset(EventStoreEntry stored)
    {
        try
        {
            using var json = JsonDocument.Parse(stored.Value);
            var version = json.RootElement.GetProperty("version").GetInt32();
            if (version != Version)
            {
                throw new InvalidDataException($"Its offset has version {version}, which needs a later release.");
            }

            var tag = json.RootElement.GetProperty("tag").GetString();
            if (tag != options.Tag)
            {
                throw new InvalidDataException($"Its offset belongs to {Describe(tag)}, but it is registered for {Describe(options.Tag)}. {Advice}");
            }

            // An offset is written after its event. A later one would skip events, for example after the keys were copied to another cluster.
            var offset = json.RootElement.GetProperty("offset").GetInt64();
            var isPossible = offset >= 0 && EventPosition.RevisionOf(offset) < stored.ModRevision;
            return isPossible ? offset : throw new InvalidDataException($"Its offset {offset} is not one of this store. {Advice}");
        }
        catch (Exception damaged) when (damaged is JsonException or InvalidOperationException or KeyNotFoundException or FormatException)
        {
            throw new InvalidDataException($"Its offset cannot be read: {damaged.Message} {Advice}", damaged);
        }
    }

    private static string Describe(string? tag) => tag is null ? "all events" : $"the tag \"{tag}\"";
}
