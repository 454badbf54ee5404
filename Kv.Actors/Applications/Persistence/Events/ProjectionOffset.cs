using System.Text;
using System.Text.Json;

namespace Kv.Actors.Events;

/// <summary>The stored offset of a projection. Its registration has the same format, with the position 0.</summary>
/// <param name="Version">The version of the projection.</param>
/// <param name="Tag">Null for all events.</param>
/// <param name="Position">All events up to this <see cref="EventPosition"/> are handled.</param>
/// <remarks><code>
///  {"version":1,"tag":"order","offset":1310721}                     version 1 of a projection, which release 0.3.0 can continue
///  {"version":2,"tag":"order","offset":1310721,"projection":7}      version 7, which that release refuses
/// </code></remarks>
internal sealed record ProjectionOffset(int Version, string? Tag, long Position)
{
    /// <summary>The first revision that may have an event which is not handled.</summary>
    public long NextRevision => EventPosition.RevisionOf(Position + 1);

    /// <exception cref="InvalidDataException">The value is damaged. The message is a predicate for the key.</exception>
    public static ProjectionOffset Decode(EventStoreEntry stored)
    {
        try
        {
            using var json = JsonDocument.Parse(stored.Value);
            var root = json.RootElement;
            var version = root.GetProperty("version").GetInt32() switch
            {
                1 => 1,
                2 => root.GetProperty("projection").GetInt32(),
                var format => throw new InvalidDataException($"has format {format}, which needs a later release."),
            };

            // An offset is written after its event. A later one would skip events, for example after the keys were copied to another cluster.
            var position = root.GetProperty("offset").GetInt64();
            var isPossible = position >= 0 && EventPosition.RevisionOf(position) < stored.ModRevision;
            return isPossible
                ? new ProjectionOffset(version, root.GetProperty("tag").GetString(), position)
                : throw new InvalidDataException($"{position} is not one of this store.");
        }
        catch (Exception damaged) when (damaged is JsonException or InvalidOperationException or KeyNotFoundException or FormatException)
        {
            throw new InvalidDataException($"cannot be read: {damaged.Message}", damaged);
        }
    }

    /// <summary>Returns null if the key is missing or damaged.</summary>
    public static ProjectionOffset? TryDecode(EventStoreEntry? stored)
    {
        try
        {
            return stored is { } entry ? Decode(entry) : null;
        }
        catch (InvalidDataException)
        {
            return null;
        }
    }

    public byte[] Encode()
    {
        var tag = Tag is null ? "null" : $"\"{JsonEncodedText.Encode(Tag)}\"";
        var json = Version == 1
            ? FormattableString.Invariant($$"""{"version":1,"tag":{{tag}},"offset":{{Position}}}""")
            : FormattableString.Invariant($$"""{"version":2,"tag":{{tag}},"offset":{{Position}},"projection":{{Version}}}""");
        return Encoding.UTF8.GetBytes(json);
    }
}
