using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Kv.Actors.Adapters.Consul.Keys;

/// <summary>Parses the stored form of <see cref="KvMeta"/> and <see cref="Session"/>. Durations are in nanoseconds.</summary>
[JsonSourceGenerationOptions(PropertyNameCaseInsensitive = true, GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(StoredMeta))]
[JsonSerializable(typeof(StoredSession))]
internal sealed partial class StoredJson : JsonSerializerContext
{
    /// <summary>Parses a value. Returns null if it is malformed, which a write through etcd's API can cause.</summary>
    public static T? Parse<T>(ReadOnlySpan<byte> json, JsonTypeInfo<T> type)
        where T : class
    {
        try
        {
            return JsonSerializer.Deserialize(json, type);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}

/// <summary>The value of <c>consul/meta/KEY</c>.</summary>
internal sealed record StoredMeta(ulong Flags, ulong LockIndex, string? Session, long LockDelay, string? Behavior);

/// <summary>The value of <c>consul/session/ID</c>.</summary>
internal sealed record StoredSession(
    string? Id, string? Name, string? Node, long LockDelay, string? Behavior, string? Ttl, string?[]? NodeChecks, StoredServiceCheck?[]? ServiceChecks,
    string? Owner, Dictionary<string, string?>? CheckRecords);

/// <summary>A service check that a stored session depends on.</summary>
internal sealed record StoredServiceCheck(string? Id);
