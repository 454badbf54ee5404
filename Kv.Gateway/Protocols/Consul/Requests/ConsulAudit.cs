using Google.Protobuf;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Gateway.Audit;

namespace Kv.Gateway.Consul.Requests;

/// <summary>Tells the audit log which GET requests ask for a change, and which service a changed key belongs to.</summary>
internal static class ConsulAudit
{
    private static readonly string[] _changesByGet =
        ["/v1/agent/service/deregister/", "/v1/agent/check/deregister/", "/v1/agent/check/pass/", "/v1/agent/check/warn/", "/v1/agent/check/fail/"];

    private static readonly string[] _servicePrefixes = [CatalogKeys.Services, CatalogKeys.StatesOf(CatalogKeys.Services)];

    /// <summary>The rules of Consul's API.</summary>
    public static AuditRules Rules { get; } = new(ChangesByGet, ServiceOf);

    /// <summary>Notes the service that the running request registers, so that the line names it even if the request is refused.</summary>
    public static void Registers(ServiceRecord? service) => AuditScope.Current?.Service = service?.Name.ToLowerInvariant();

    private static bool ChangesByGet(string path) => Array.Exists(_changesByGet, route => path.StartsWith(route, StringComparison.Ordinal));

    private static string? ServiceOf(ByteString key)
    {
        var text = CatalogKeys.Text(key.Span);
        return Array.Find(_servicePrefixes, prefix => text.StartsWith(prefix, StringComparison.Ordinal)) is { } found
            ? CatalogKeys.Unescape(text[found.Length..].Split('/')[0])
            : null;
    }
}
