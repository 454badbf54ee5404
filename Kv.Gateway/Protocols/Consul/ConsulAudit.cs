namespace Kv.Gateway.Consul;

/// <summary>Tells the audit log which GET requests ask for a change, so that it records them even if they are refused.</summary>
internal static class ConsulAudit
{
    private static readonly string[] _changesByGet =
        ["/v1/agent/service/deregister/", "/v1/agent/check/deregister/", "/v1/agent/check/pass/", "/v1/agent/check/warn/", "/v1/agent/check/fail/"];

    /// <summary>Whether a GET of this path asks for a change.</summary>
    public static bool ChangesByGet(string path) => Array.Exists(_changesByGet, route => path.StartsWith(route, StringComparison.Ordinal));
}
