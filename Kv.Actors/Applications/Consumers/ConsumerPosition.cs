using System.Text;
using System.Text.Json;
using Kv.Actors.Events;

namespace Kv.Actors.Consumers;

/// <summary>The keys that a consumer follows, as a request carries them.</summary>
internal sealed record ConsumedRange(byte[] Start, byte[] End)
{
    public bool IsSameAs(ConsumedRange other) => Start.AsSpan().SequenceEqual(other.Start) && End.AsSpan().SequenceEqual(other.End);
}

/// <summary>The place at which a consumer continues.</summary>
/// <param name="Next">The first revision that is not completely handled.</param>
/// <param name="Handled">The number of changes of that revision which are handled.</param>
/// <param name="ListFrom">The key at which a listing continues, which has the keys that were last changed before <paramref name="Next"/>.</param>
/// <remarks>
/// Keys are stored in base64.
/// <code>
///  {"format":1,"start":"YS8=","end":"YTA=","next":17,"handled":0}
///  {"format":1,"start":"YS8=","end":"YTA=","next":17,"handled":0,"listFrom":"YS9iAA=="}
/// </code>
/// </remarks>
internal readonly record struct ConsumerPosition(long Next, int Handled = 0, byte[]? ListFrom = null)
{
    /// <exception cref="InvalidDataException">The value is damaged. The message is a predicate for the key.</exception>
    public static (ConsumedRange Range, ConsumerPosition Position) Decode(EventStoreEntry stored)
    {
        try
        {
            using var json = JsonDocument.Parse(stored.Value);
            var root = json.RootElement;
            if (root.GetProperty("format").GetInt32() is var format and not 1)
            {
                throw new InvalidDataException($"has format {format}, which needs a later release.");
            }

            var range = new ConsumedRange(root.GetProperty("start").GetBytesFromBase64(), root.GetProperty("end").GetBytesFromBase64());
            var listFrom = root.TryGetProperty("listFrom", out var key) ? key.GetBytesFromBase64() : null;
            var position = new ConsumerPosition(root.GetProperty("next").GetInt64(), root.GetProperty("handled").GetInt32(), listFrom);

            // A position is written after its change. A later one would skip changes, for example after the keys were copied to another cluster.
            var isPossible = position is { Next: > 0, Handled: >= 0 } && position.Next <= stored.ModRevision && range.Start.Length > 0;
            return isPossible ? (range, position) : throw new InvalidDataException($"names revision {position.Next}, which is not one of this store.");
        }
        catch (Exception damaged) when (damaged is JsonException or InvalidOperationException or KeyNotFoundException or FormatException)
        {
            throw new InvalidDataException($"cannot be read: {damaged.Message}", damaged);
        }
    }

    public byte[] Encode(ConsumedRange range)
    {
        var keys = $$"""
            "start":"{{Convert.ToBase64String(range.Start)}}","end":"{{Convert.ToBase64String(range.End)}}"
            """;
        var listing = ListFrom is null ? "" : $",\"listFrom\":\"{Convert.ToBase64String(ListFrom)}\"";
        return Encoding.UTF8.GetBytes(FormattableString.Invariant($$"""{"format":1,{{keys}},"next":{{Next}},"handled":{{Handled}}{{listing}}}"""));
    }
}
