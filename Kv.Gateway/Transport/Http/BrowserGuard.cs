using Kv.Gateway.Config;

namespace Kv.Gateway.Http;

/// <summary>Stops web pages from using a member through a user's browser. Every HTTP listener passes its requests through this class first.</summary>
/// <remarks>
/// <code>
///  foreign origin   403, unless --cors names it. CORS headers alone only hide the response: the request would still take effect
///  DNS rebinding    421. The browser treats the page as same-origin (CVE-2018-5702), so over plain HTTP the host must be an IP address,
///                   a name that cannot be registered publicly, a name in the members' URLs, or in --host-whitelist
///  programs         never refused: they can send any header
/// </code>
/// </remarks>
/// <param name="origins"><c>--cors</c>: origins such as <c>http://app.example:80</c>; <c>*</c> for all.</param>
/// <param name="hosts"><c>--host-whitelist</c>: names without a port; <c>*</c> for all.</param>
/// <param name="ownUrls">Returns the URLs whose host names belong to the cluster.</param>
internal sealed class BrowserGuard(IReadOnlyList<string> origins, IReadOnlyList<string> hosts, Func<IEnumerable<KvUrl>> ownUrls)
{
    /// <summary>Domain suffixes that exist only in private networks.</summary>
    private static readonly string[] _privateDomains =
        [".localhost", ".local", ".localdomain", ".lan", ".home", ".home.arpa", ".internal", ".intranet", ".private", ".corp", ".test", ".svc"];

    /// <summary>The pages that other sites may link to. They need no credential and change nothing.</summary>
    private static readonly string[] _linkTargets = ["/ui", "/ui/", "/health", "/metrics", "/version"];

    private readonly bool _allowsAllOrigins = origins.Contains("*"), _allowsAllHosts = hosts.Contains("*");
    private readonly string[] _origins = [.. origins.Select(BrowserHeaders.OriginOf).OfType<string>()];

    /// <summary>Creates the guard of a member.</summary>
    /// <param name="memberUrls">Returns the client URLs of all members; null if only this member's own URLs are known.</param>
    public static BrowserGuard Of(KvServerOptions options, Func<IEnumerable<string>>? memberUrls = null) => new(
        options.Cors, options.HostWhitelist,
        () => [.. options.AdvertiseClientUrls, .. options.AdvertisePeerUrls, .. KvUrl.ParseValid(memberUrls?.Invoke() ?? [])]);

    /// <summary>Returns middleware that refuses forbidden requests, and sets the CORS headers for the others.</summary>
    public RequestDelegate Use(RequestDelegate next) => http =>
    {
        if (Refusal(http.Request) is var (status, text))
        {
            return TextResponses.Write(http, status, TextResponses.Text, text + "\n", noSniff: true);
        }

        AddCorsHeaders(http);
        return next(http);
    };

    /// <summary>Returns the HTTP status and the text with which a request is refused; null if it is allowed.</summary>
    public (int Status, string Text)? Refusal(HttpRequest request)
    {
        if (!BrowserHeaders.IsFromBrowser(request))
        {
            return null;
        }

        // With TLS, the certificate fixes the name.
        if (!request.IsHttps && HostOf(request) is var host && !IsAllowedHost(host))
        {
            return (
                StatusCodes.Status421MisdirectedRequest,
                $"Browsers may not use this host name, which protects against DNS rebinding. To allow it, add {host} to --host-whitelist.");
        }

        if (!BrowserHeaders.IsCrossOrigin(request) || IsListedOrigin(request) || IsLinkToPublicPage(request))
        {
            return null;
        }

        if (_allowsAllOrigins && !BrowserHeaders.HasCertificate(request))
        {
            return null;
        }

        var origin = BrowserHeaders.PageOrigin(request) ?? "the page's origin";
        var note = _allowsAllOrigins ? " The entry * does not cover client certificates." : "";
        return (StatusCodes.Status403Forbidden, $"Pages of other origins may not call this server. To allow this one, add {origin} to --cors.{note}");
    }

    private static bool IsLinkToPublicPage(HttpRequest request) => BrowserHeaders.MayBeLink(request) && _linkTargets.Contains(request.Path.Value);

    /// <summary>Returns the name as it was sent. <see cref="HttpRequest.Host"/> would decode an international name, and throw if it is invalid.</summary>
    private static string HostOf(HttpRequest request) => new HostString(request.Headers.Host.ToString()).Host.TrimEnd('.');

    private bool IsAllowedHost(string host) =>
        _allowsAllHosts
        || !host.Contains('.', StringComparison.Ordinal)
        || Uri.CheckHostName(host) is UriHostNameType.IPv4 or UriHostNameType.IPv6
        || _privateDomains.Any(domain => host.EndsWith(domain, StringComparison.OrdinalIgnoreCase))
        || hosts.Concat(ownUrls().Select(static url => url.Host)).Any(known => known.TrimEnd('.').Equals(host, StringComparison.OrdinalIgnoreCase));

    private bool IsListedOrigin(HttpRequest request) => BrowserHeaders.PageOrigin(request) is { } origin && _origins.Contains(origin);

    private void AddCorsHeaders(HttpContext http)
    {
        var origin = http.Request.Headers.Origin;
        var isListed = origin.Count > 0 && IsListedOrigin(http.Request);
        if (!_allowsAllOrigins && !isListed)
        {
            return;
        }

        var headers = http.Response.Headers;
        headers.AccessControlAllowOrigin = _allowsAllOrigins ? "*" : origin;
        headers.AccessControlAllowMethods = "POST, GET, OPTIONS, PUT, DELETE";
        headers.AccessControlAllowHeaders = "accept, content-type, authorization";
    }
}
