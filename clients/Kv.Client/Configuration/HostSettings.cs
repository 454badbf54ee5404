namespace Kv.Client.Configuration;

/// <summary>The host's own settings, which it reads while it is being built.</summary>
internal static class HostSettings
{
    /// <summary>The names in <c>HostDefaults</c> and <c>WebHostDefaults</c>.</summary>
    private static readonly HashSet<string> _names = new(StringComparer.OrdinalIgnoreCase)
    {
        "applicationName", "environment", "contentRoot", "webroot", "urls", "http_ports", "https_ports",
        "preferHostingUrls", "startupAssembly", "staticWebAssets",
        "hostingStartupAssemblies", "hostingStartupExcludeAssemblies", "preventHostingStartup",
        "detailedErrors", "captureStartupErrors", "suppressStatusMessages",
        "shutdownTimeoutSeconds", "servicesStartConcurrently", "servicesStopConcurrently",
    };

    /// <summary>Whether a key is one of them.</summary>
    public static bool Contains(string key) => _names.Contains(key);
}
