using System.Text.Json.Serialization;
using Kv.Actors.Tenants;
using Kv.Actors.Tenants.Definitions;

namespace Kv.Gateway.Tenants;

/// <summary>The JSON messages of <c>kvactors tenant</c>. Both endpoints answer with one <see cref="TenantList"/>.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase, RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(TenantQuery))]
[JsonSerializable(typeof(TenantEdit))]
[JsonSerializable(typeof(TenantList))]
internal sealed partial class TenantWire : JsonSerializerContext
{
    /// <summary>The paths that take a <see cref="Tenants.TenantQuery"/> and an edit.</summary>
    public const string List = "/v3/tenant/list", Edit = "/v3/tenant/edit";
}

/// <summary>Asks for one tenant, or without a name for all that the user may see.</summary>
internal sealed record TenantQuery(string? Name = null);
