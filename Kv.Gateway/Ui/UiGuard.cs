namespace Kv.Gateway.Ui;

/// <summary>Stops pages of other origins from reading or changing anything through a user's browser.</summary>
/// <remarks>
/// <code>
///  cross-origin page   needs a CORS preflight to send the header kv-page, and the preflight fails; Sec-Fetch-Site and Origin are checked too
///  DNS rebinding       the browser treats the page as same-origin (CVE-2018-5702), so over plain HTTP the Host header must be an IP address,
///                      a name that cannot be registered publicly, or one of this server's own names
/// </code>
/// </remarks>
/// <param name="whitelist"><c>--host-whitelist</c>.</param>
/// <param name="clientUrls">Returns the client URLs of all members.</param>
internal sealed class UiGuard(IReadOnlyList<string> whitelist, Func<IEnumerable<string>> clientUrls)
{
    /// <summary>Header that the web UI sends with every call.</summary>
    public const string Header = "kv-page";

    /// <summary>Domain suffixes that exist only in private networks.</summary>
    private static readonly string[] _private =
        [".localhost", ".local", ".localdomain", ".lan", ".home", ".home.arpa", ".internal", ".intranet", ".private", ".corp", ".test", ".svc"];

    /// <summary>Validates the request's host name; returns the error, or null if it is allowed.</summary>
    public string? NameProblem(HttpRequest request)
    {
        var host = request.Host.Host;
        return request.IsHttps || whitelist.Contains(host) || (whitelist.Contains("*") && IsOwn(host.TrimEnd('.'))) ? null
            : $"This server does not recognize \"{host}\" as one of its names, and refuses the request to prevent DNS rebinding.\n"
                + $"Use the server's IP address or https, or start the server with --host-whitelist=*,{host}\n";
    }

    /// <summary>Checks that a call comes from the web UI; returns the error, or null.</summary>
    public static string? CallProblem(HttpRequest request)
    {
        if (request.Headers[Header] != "1")
        {
            return $"this API is for the web UI under {UiPages.Root} and needs the header {Header}: 1";
        }

        var (site, origin) = (request.Headers["Sec-Fetch-Site"].ToString(), request.Headers.Origin.ToString());
        return (site.Length > 0 ? site == "same-origin" : origin.Length == 0 || IsSame(origin, request.Host))
            ? null
            : "pages of other origins may not call this";
    }

    private bool IsOwn(string host) =>
        !host.Contains('.') || Uri.CheckHostName(host) is UriHostNameType.IPv4 or UriHostNameType.IPv6
        || _private.Any(ending => host.EndsWith(ending, StringComparison.OrdinalIgnoreCase))
        || clientUrls().Any(url => Uri.TryCreate(url, UriKind.Absolute, out var known) && known.Host.Equals(host, StringComparison.OrdinalIgnoreCase));

    /// <summary>Compares hosts and ports. The scheme may differ, because a proxy may terminate TLS.</summary>
    private static bool IsSame(string origin, HostString host) =>
        Uri.TryCreate(origin, UriKind.Absolute, out var page) && page.Host.Equals(host.Host, StringComparison.OrdinalIgnoreCase)
        && (host.Port is { } port ? page.Port == port : page.IsDefaultPort);
}
