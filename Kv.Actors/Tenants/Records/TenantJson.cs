using System.Text.Json.Serialization;

namespace Kv.Actors.Tenants.Records;

/// <summary>The stored form of tenants, in checkpoints and in the log. Since data version 4.</summary>
/// <remarks><code>
///  Tenant          {"id":1,"name":"shop","prefixes":["shop/"],"subtrees":[],"users":["ann"],"quotaBytes":0,"historySeconds":0}
///  StoredTenants   {"version":1,"tenants":[{"tenant":Tenant,"compacted":0}]}
///  TenantChange    {"version":0,"tenant":Tenant,"removes":false}
/// </code></remarks>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(StoredTenants))]
[JsonSerializable(typeof(TenantChange))]
internal sealed partial class TenantJson : JsonSerializerContext;

/// <summary>The content of a <see cref="TenantSet"/>.</summary>
internal sealed record StoredTenants(int Version, IReadOnlyList<StoredTenant> Tenants);

/// <summary>A tenant, and the revision of its last compaction.</summary>
internal sealed record StoredTenant(Tenant Tenant, long Compacted);

/// <summary>Adds, replaces or removes a tenant.</summary>
/// <param name="Version">The <see cref="TenantSet.Version"/> in which the change was validated. In any other, it is refused.</param>
internal sealed record TenantChange(int Version, Tenant Tenant, bool Removes);
