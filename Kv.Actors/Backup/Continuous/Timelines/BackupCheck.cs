using System.Text.Json;
using System.Text.Json.Serialization;

namespace Kv.Actors.ContinuousBackups;

/// <summary>A state of which every object has been downloaded, decrypted and found to have the right checksum.</summary>
/// <param name="Base">The name of the base from which that state is restored.</param>
/// <param name="CompleteAt">The state has all writes that were made before this time, in milliseconds since 1970.</param>
/// <param name="ReadAt">Every object was last read at this time or later.</param>
internal sealed record VerifiedPoint(BackupPosition Position, string Base, long CompleteAt, long ReadAt);

/// <summary>The result of reading a timeline back. It is the payload of a <see cref="CheckObject"/>, as JSON.</summary>
/// <remarks><code>
///  {"verified":{"position":{"index":9,"election":2,"revision":5,"time":1798000000000},"base":"bases/….manifest","completeAt":…,"readAt":…},
///   "problem":"…","notDeleted":"…"}
/// </code></remarks>
/// <param name="Verified">The newest verified point; null for none.</param>
/// <param name="Problem">Why the newest point cannot be restored; null if no reason is known.</param>
/// <param name="NotDeleted">Why expired objects were not deleted; null if they were.</param>
internal sealed record BackupCheck(VerifiedPoint? Verified = null, string? Problem = null, string? NotDeleted = null)
{
    /// <exception cref="InvalidDataException">The payload is malformed.</exception>
    public static BackupCheck Parse(ReadOnlySpan<byte> payload)
    {
        try
        {
            return JsonSerializer.Deserialize(payload, BackupJson.Default.BackupCheck) ?? throw new JsonException("it is null");
        }
        catch (JsonException malformed)
        {
            throw new InvalidDataException($"it is malformed: {malformed.Message}", malformed);
        }
    }

    public byte[] ToBytes() => JsonSerializer.SerializeToUtf8Bytes(this, BackupJson.Default.BackupCheck);
}

/// <summary>Reads and writes checks and reports by generated code.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, IgnoreReadOnlyProperties = true, DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectRequiredConstructorParameters = true, RespectNullableAnnotations = true)]
[JsonSerializable(typeof(BackupCheck))]
[JsonSerializable(typeof(BackupReport))]
internal sealed partial class BackupJson : JsonSerializerContext;
