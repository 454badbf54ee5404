using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Kv.Actors.Model;

namespace Kv.Actors.Adapters.Consul.Catalog;

/// <summary>Decodes and validates the catalog's values. Clients can write them through etcd's API, so a malformed value counts as missing.</summary>
/// <remarks>A record must be stored under the key that its own names give. Permissions are checked on keys, so it could otherwise pose as another.</remarks>
internal static class StoredRecords
{
    /// <summary>Caches the decoded record of each key version. Versions are immutable and shared between states.</summary>
    private static readonly ConditionalWeakTable<KeyVersion, object> _decoded = [];
    private static readonly object _malformed = new();

    /// <summary>Indexes the checks of a decoded record by id. Their number has no limit here, because 0.1.0 had none.</summary>
    private static readonly ConditionalWeakTable<CheckDefinition[], Dictionary<string, CheckDefinition>> _checksById = [];

    /// <summary>Above Go's longest duration.</summary>
    private static readonly TimeSpan _maxDuration = TimeSpan.FromDays(300 * 365);

    /// <summary>Decodes a value under <see cref="CatalogKeys.Nodes"/>.</summary>
    public static NodeRecord? Node(KeyVersion version) => Decode(version, CatalogJson.Default.NodeRecord, static (node, key) =>
        node.Name.Length > 0 && IsKey(key, CatalogKeys.Node(node.Name))
        && HasNoNull(node.TaggedAddresses?.Values) && HasNoNull(node.Meta?.Values) && AreValid(node.Checks));

    /// <summary>Decodes a value under <see cref="CatalogKeys.Services"/>.</summary>
    public static ServiceRecord? Service(KeyVersion version) => Decode(version, CatalogJson.Default.ServiceRecord, static (service, key) =>
        service is { Id.Length: > 0, Name.Length: > 0, Node.Length: > 0, Port: >= 0 and <= ushort.MaxValue }
        && service.Weights is null or { Passing: >= 0 and <= ushort.MaxValue, Warning: >= 0 and <= ushort.MaxValue }
        && IsKey(key, CatalogKeys.Instance(service.Name, service.Node, service.Id))
        && HasNoNull(service.Tags) && HasNoNull(service.Meta?.Values) && HasNoNull(service.TaggedAddresses?.Values) && AreValid(service.Checks));

    /// <summary>Decodes a value under <see cref="CatalogKeys.States"/>.</summary>
    public static CheckState? State(KeyVersion version) => Decode(version, CatalogJson.Default.CheckState, static (state, _) => IsStatus(state.Status));

    /// <summary>Decodes a key that Kv.Client registered: <c>services/NAME/ID</c> with an address as its value.</summary>
    public static ServiceEntry? Plain(KeyVersion version)
    {
        if (!_decoded.TryGetValue(version, out var known))
        {
            var key = CatalogKeys.Text(version.Key);
            var end = key.LastIndexOf('/');
            var hasNameAndId = end > CatalogKeys.Discovery.Length && end < key.Length - 1 && !key.AsSpan(end + 1).StartsWith(CatalogKeys.PublishedMark);
            if (hasNameAndId && PlainAddress.TryRead(CatalogKeys.Text(version.ReadValue().Span), out var address))
            {
                var meta = address.IsSecure ? new Dictionary<string, string> { ["secure"] = "true" } : null;
                var record = new ServiceRecord(
                    key[(end + 1)..], key[CatalogKeys.Discovery.Length..end], ServiceCatalog.PlainNode, address.Host, address.Port, Meta: meta);
                known = new ServiceEntry(record, key, [], version.CreateRevision, version.ModRevision);
            }
            else
            {
                known = _malformed;
            }

            _decoded.AddOrUpdate(version, known);
        }

        return known as ServiceEntry;
    }

    /// <summary>Finds a check among those of a decoded record. O(1) after the first call for that record.</summary>
    public static CheckDefinition? Find(CheckDefinition[] checks, string id)
    {
        if (checks is [var only])
        {
            return only.Id == id ? only : null;
        }

        var byId = _checksById.GetValue(checks, static all => all.DistinctBy(static check => check.Id).ToDictionary(static check => check.Id));
        return byId.GetValueOrDefault(id);
    }

    private static T? Decode<T>(KeyVersion version, JsonTypeInfo<T> type, Func<T, byte[], bool> isValid)
        where T : class
    {
        if (!_decoded.TryGetValue(version, out var known))
        {
            try
            {
                known = JsonSerializer.Deserialize(version.ReadValue().Span, type) is { } record && isValid(record, version.Key) ? record : _malformed;
            }
            catch (JsonException)
            {
                known = _malformed;
            }

            _decoded.AddOrUpdate(version, known);
        }

        return known as T;
    }

    private static bool AreValid(CheckDefinition?[]? checks) => checks is null || Array.TrueForAll(checks, static check =>
        check is { Id.Length: > 0, MaxOutputBytes: >= 0 } && (check.Status is null || IsStatus(check.Status))
        && IsDuration(check.Ttl) && IsDuration(check.Timeout) && IsDuration(check.DeregisterAfter) && IsDuration(check.Interval)
        && !(check.Interval < CheckLimits.MinInterval) && AreValid(check.Header) && AreValid(check.External?.Header));

    private static bool AreValid(Dictionary<string, string[]>? headers) =>
        headers is null || headers.Values.All(static values => values is not null && HasNoNull(values));

    private static bool IsDuration(TimeSpan? time) => time is null || (time > TimeSpan.Zero && time <= _maxDuration);

    private static bool IsStatus(string status) => status is CheckDefinition.Passing or CheckDefinition.Warning or CheckDefinition.Critical;

    private static bool IsKey(byte[] stored, string expected) => stored.AsSpan().SequenceEqual(CatalogKeys.Bytes(expected));

    /// <summary>The serializer enforces nullability for properties, but not for the items of collections.</summary>
    private static bool HasNoNull(IEnumerable<object?>? items) => items is null || !items.Contains(null);
}
