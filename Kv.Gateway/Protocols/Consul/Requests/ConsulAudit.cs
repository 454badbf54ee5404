using Google.Protobuf;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Common;
using Kv.Actors.Adapters.Consul.Keys;
using Kv.Gateway.Audit;

namespace Kv.Gateway.Consul.Requests;

/// <summary>Tells the audit log which requests ask for a change, what they name, and which service a changed key belongs to.</summary>
internal static class ConsulAudit
{
    private static readonly string[] _changesByGet =
        ["/v1/agent/service/deregister/", "/v1/agent/check/deregister/", "/v1/agent/check/pass/", "/v1/agent/check/warn/", "/v1/agent/check/fail/"];

    private static readonly string[] _servicePrefixes = [CatalogKeys.Services, CatalogKeys.StatesOf(CatalogKeys.Services)];

    public static AuditRules Rules { get; } = new(ChangesByGet, ServiceOf);

    /// <summary>Notes the service that the running request registers, so that the line names it even if the request is refused.</summary>
    public static void Registers(ServiceRecord? service) => AuditScope.Current?.Service = service?.Name.ToLowerInvariant();

    /// <summary>Notes the node, the instance and the check that the running request names. Empty names are left out.</summary>
    public static void Names(string? node = null, string? serviceId = null, string? checkId = null) => AuditScope.Current?.Targets =
        [.. new (string Kind, string Name)[] { ("node", node ?? ""), ("service-id", serviceId ?? ""), ("check-id", checkId ?? "") }
            .Where(static target => target.Name.Length > 0)];

    /// <summary>Notes the keys that the running transaction would write.</summary>
    public static void Writes(IEnumerable<ConsulOperation?> operations) => AuditScope.Current?.Targets =
    [
        .. operations.OfType<ConsulOperation>().Where(static operation => operation.IsWrite).Select(static operation =>
            (operation.Verb == ConsulOperation.DeleteTree ? "prefix" : "key", CatalogKeys.Text(ConsulKeys.In(ConsulKeys.Kv, operation.Key)))),
    ];

    /// <summary>Notes that the running request has only renewed a session.</summary>
    public static void Renewed() => AuditScope.Current?.IsRenewal = true;

    /// <summary>Whether the running request asks for a change, but was refused before its sender was authenticated.</summary>
    public static bool LacksUser(ConsulRequest request) =>
        AuditScope.Current is { IsIdentified: false } && (!HttpMethods.IsGet(request.Method) || ChangesByGet(request.Route));

    private static bool ChangesByGet(string path) => Array.Exists(_changesByGet, route => path.StartsWith(route, StringComparison.Ordinal));

    private static string? ServiceOf(ByteString key)
    {
        var text = CatalogKeys.Text(key.Span);
        return Array.Find(_servicePrefixes, prefix => text.StartsWith(prefix, StringComparison.Ordinal)) is { } found
            ? CatalogKeys.Unescape(text[found.Length..].Split('/')[0])
            : null;
    }
}
