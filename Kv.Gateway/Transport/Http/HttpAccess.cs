using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Http;

/// <summary>Checks the host name and the origin of HTTP requests other than gRPC calls.</summary>
/// <remarks>
/// A browser enforces <c>--cors</c> only by hiding the response from the page: the request still takes effect, and WebSockets are exempt.
/// So this class rejects cross-origin WebSocket requests, and cross-origin requests to which the browser has added the user's client certificate.
/// </remarks>
/// <param name="origins"><c>--cors</c>: origins such as <c>http://app.example:80</c>; <c>*</c> for all.</param>
/// <param name="hosts"><c>--host-whitelist</c>: names without a port; <c>*</c> for all. Ignored with TLS, where the certificate fixes the name.</param>
public sealed class HttpAccess(IReadOnlyList<string> origins, IReadOnlyList<string> hosts)
{
    private readonly bool _isForAllOrigins = origins.Contains("*"), _isForAllHosts = hosts.Contains("*");

    /// <summary>Returns middleware that rejects forbidden hosts and origins, sets the CORS headers, and answers OPTIONS requests.</summary>
    public RequestDelegate Guard(RequestDelegate next) => context =>
    {
        var host = context.Request.Host.Host;
        if (!_isForAllHosts && !context.Request.IsHttps && !hosts.Contains(host))
        {
            return TextResponses.Write(
                context, StatusCodes.Status421MisdirectedRequest, TextResponses.Text,
                $"The host name \"{host}\" is not allowed. This check protects against DNS rebinding (CVE-2018-5702).\n"
                + $"Use a name from --host-whitelist, add \"{host}\" to that flag, or use https, where the name is not checked.\n",
                noSniff: true);
        }

        if (IsForeignPage(context))
        {
            return TextResponses.Write(
                context, StatusCodes.Status403Forbidden, TextResponses.Text,
                "This origin may not use a WebSocket or a client certificate. To allow it, add it to --cors; * does not cover client certificates.\n",
                noSniff: true);
        }

        if ((_isForAllOrigins ? "*" : origins.FirstOrDefault(origin => origin == context.Request.Headers.Origin)) is { } allowed)
        {
            var headers = context.Response.Headers;
            headers.AccessControlAllowMethods = "POST, GET, OPTIONS, PUT, DELETE";
            headers.AccessControlAllowOrigin = allowed;
            headers.AccessControlAllowHeaders = "accept, content-type, authorization";
        }

        return HttpMethods.IsOptions(context.Request.Method) ? Task.CompletedTask : next(context);
    };

    /// <summary>Whether this is a cross-origin request that needs an entry in <c>--cors</c> and has none.</summary>
    private bool IsForeignPage(HttpContext context)
    {
        var origin = context.Request.Headers.Origin.ToString();
        var hasCertificate = context.Features.Get<ITlsConnectionFeature>()?.ClientCertificate is not null;
        return origin.Length > 0
            && (hasCertificate || (context.WebSockets.IsWebSocketRequest && !_isForAllOrigins))
            && !IsSame(origin, $"{context.Request.Scheme}://{context.Request.Host}")
            && !origins.Any(allowed => IsSame(origin, allowed));
    }

    /// <summary>Compares origins. Browsers omit the scheme's default port.</summary>
    private static bool IsSame(string origin, string other) =>
        Uri.TryCreate(origin, UriKind.Absolute, out var one) && Uri.TryCreate(other, UriKind.Absolute, out var two)
        && Uri.Compare(one, two, UriComponents.SchemeAndServer, UriFormat.SafeUnescaped, StringComparison.OrdinalIgnoreCase) == 0;
}
