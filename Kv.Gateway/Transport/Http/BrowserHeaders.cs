using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Http;

/// <summary>Tells from a request's headers whether a browser has sent it, and for which page.</summary>
/// <remarks><code>
///  header            a browser sends it                                  a page's script can
///  Origin            unless it is a same-origin or a no-cors GET         make it "null"
///  Sec-Fetch-Site    only to https and loopback origins                  do nothing
///  Referer           by default; so does Go's client after a redirect    remove it
///  User-Agent        always                                              replace it, in Firefox and Safari
///  Accept-Language   always                                              replace it, but not remove it
/// </code></remarks>
internal static class BrowserHeaders
{
    /// <summary>The header that the web UI sends with every call. No preflight allows it, so a page of another origin cannot send it.</summary>
    public const string WebUi = "kv-page";

    /// <summary>The headers of which a browser's POST has at least one.</summary>
    public const string Origin = "origin", Site = "sec-fetch-site";

    private const string Mode = "sec-fetch-mode", Language = "accept-language";

    /// <summary>The headers that an HTTP server must not drop from a long list.</summary>
    public static IEnumerable<string> Names => [Origin, Site, Mode, Language, WebUi, "referer"];

    /// <summary>Whether a browser has sent the request.</summary>
    public static bool IsFromBrowser(HttpRequest request)
    {
        var headers = request.Headers;
        if (headers.ContainsKey(Origin) || headers.ContainsKey(Site) || headers.ContainsKey(WebUi) || IsBrowserAgent(headers.UserAgent.ToString()))
        {
            return true;
        }

        // A rebound page's GET may have no other sign. Node's fetch sends a language too, but also a mode without a site, which no browser does.
        return IsRead(request) && headers.ContainsKey(Language) && !headers.ContainsKey(Mode);
    }

    /// <summary>Whether a browser's request is made for a page of another origin.</summary>
    public static bool IsCrossOrigin(HttpRequest request) => request.Headers[Site].ToString() switch
    {
        "same-origin" => false,                                // reliable even behind a proxy that replaces the Host header
        "" or "none" => PageText(request).Length > 0 && !IsOwnPage(request),
        _ => true,
    };

    /// <summary>Whether a browser's request may come from a click on a link. Over plain HTTP, an image's request looks the same.</summary>
    public static bool MayBeLink(HttpRequest request) =>
        IsRead(request) && !request.Headers.ContainsKey(Origin) && (request.Headers[Mode] == "navigate" || !request.Headers.ContainsKey(Site));

    /// <summary>Returns the page's origin as <c>--cors</c> takes it, with a port; null if it is hidden or not that of a web site.</summary>
    public static string? PageOrigin(HttpRequest request) => OriginOf(PageText(request));

    /// <summary>Returns a URL's origin in lower case and with a port; null unless it is an http or https URL.</summary>
    public static string? OriginOf(string url)
    {
        if (!Uri.TryCreate(url, UriKind.Absolute, out var uri) || uri.Scheme is not ("http" or "https"))
        {
            return null;
        }

        return $"{uri.Scheme}://{uri.Host}:{uri.Port}";
    }

    /// <summary>Whether the connection has a client certificate. A browser presents its user's for any page (CVE-2018-1098).</summary>
    public static bool HasCertificate(HttpRequest request) => request.HttpContext.Features.Get<ITlsConnectionFeature>()?.ClientCertificate is not null;

    private static bool IsRead(HttpRequest request) => HttpMethods.IsGet(request.Method) || HttpMethods.IsHead(request.Method);

    /// <summary>PowerShell and many monitors also begin with "Mozilla".</summary>
    private static bool IsBrowserAgent(string agent) =>
        agent.StartsWith("Mozilla/", StringComparison.Ordinal)
        && !agent.Contains("PowerShell/", StringComparison.Ordinal)
        && !agent.Contains("(compatible;", StringComparison.Ordinal);

    private static string PageText(HttpRequest request) => (request.Headers.TryGetValue(Origin, out var origin) ? origin : request.Headers.Referer).ToString();

    /// <summary>A page with https is also the origin of a plain request, because a proxy may end TLS.</summary>
    private static bool IsOwnPage(HttpRequest request)
    {
        var host = request.Headers.Host.ToString();
        return PageOrigin(request) is { } page && (page == OriginOf($"{request.Scheme}://{host}") || page == OriginOf($"https://{host}"));
    }
}
