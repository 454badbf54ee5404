using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Http;

/// <summary>Guard of all that is served over HTTP beside gRPC: the names by which the server may be called, and the pages from which browsers may call it.</summary>
/// <remarks>
/// A browser enforces <c>--cors</c> itself, by not showing a page the answer; it does so for no WebSocket, and a call has its effect all the same. So foreign pages are
/// refused here for WebSockets, and wherever the browser has shown the certificate of its owner, who knows nothing of the call.
/// </remarks>
/// <param name="origins"><c>--cors</c>: origins such as <c>http://app.example:80</c>; <c>*</c> for all.</param>
/// <param name="hosts"><c>--host-whitelist</c>: names without port; <c>*</c> for all. With TLS the certificate's name holds, and this does not.</param>
public sealed class HttpAccess(IReadOnlyList<string> origins, IReadOnlyList<string> hosts)
{
    private readonly bool _isForAllOrigins = origins.Contains("*"), _isForAllHosts = hosts.Contains("*");

    /// <summary>The request step: answers OPTIONS, and requests to other names, itself.</summary>
    public RequestDelegate Guard(RequestDelegate next) => context =>
    {
        var host = context.Request.Host.Host;
        if (!_isForAllHosts && !context.Request.IsHttps && !hosts.Contains(host))
        {
            return TextResponses.Write(
                context, StatusCodes.Status421MisdirectedRequest, TextResponses.Text,
                $"This server does not go by the name \"{host}\". A page that a browser shows may have sent the request to it under a name of its own (DNS rebinding, CVE-2018-5702).\n"
                + $"Call it by a name of --host-whitelist, add \"{host}\" there, or use https, where the name is not looked at.\n",
                noSniff: true);
        }

        if (IsForeignPage(context))
        {
            return TextResponses.Write(
                context, StatusCodes.Status403Forbidden, TextResponses.Text,
                "Pages of this origin may not call this server by a WebSocket, or with a client certificate. Name the origin in --cors to let them; * does not count for certificates.\n",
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

    /// <summary>Whether a page of somebody else sends the request, in a way in which only <c>--cors</c> may let it.</summary>
    private bool IsForeignPage(HttpContext context)
    {
        var origin = context.Request.Headers.Origin.ToString();
        var hasCertificate = context.Features.Get<ITlsConnectionFeature>()?.ClientCertificate is not null;
        return origin.Length > 0
            && (hasCertificate || (context.WebSockets.IsWebSocketRequest && !_isForAllOrigins))
            && !IsSame(origin, $"{context.Request.Scheme}://{context.Request.Host}")
            && !origins.Any(allowed => IsSame(origin, allowed));
    }

    /// <summary>Compares origins; browsers leave out the port that belongs to the scheme.</summary>
    private static bool IsSame(string origin, string other) =>
        Uri.TryCreate(origin, UriKind.Absolute, out var one) && Uri.TryCreate(other, UriKind.Absolute, out var two)
        && Uri.Compare(one, two, UriComponents.SchemeAndServer, UriFormat.SafeUnescaped, StringComparison.OrdinalIgnoreCase) == 0;
}
