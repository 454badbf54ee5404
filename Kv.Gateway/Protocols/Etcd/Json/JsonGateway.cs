using System.Collections.Frozen;
using System.Globalization;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Kv.Gateway.Http;
using Kv.Gateway.Http2;
using Kv.Gateway.Http2.Calls;
using Kv.Gateway.Tls;
using Microsoft.AspNetCore.WebSockets;
using Microsoft.Extensions.Options;
using GrpcService = Google.Protobuf.Reflection.ServiceDescriptor;

namespace Kv.Gateway.Json;

/// <summary>etcd's JSON API under <c>/v3/</c>: each request becomes a gRPC call and follows the same path as any other call.</summary>
/// <remarks>
/// Metrics, limits, permissions and a learner's checks therefore apply to JSON too. A new service only needs a row in <see cref="JsonRoutes"/>.
/// </remarks>
internal sealed class JsonGateway
{
    private readonly GrpcServer _server;
    private readonly Func<bool> _hasUsers;
    private readonly Lazy<FrozenDictionary<string, MethodDescriptor>> _routes;
    private readonly JsonLimits _limits;
    private readonly Lazy<RequestDelegate> _webSockets;        // lazy, because most members never get a WebSocket request
    private readonly bool _takesCertificates;

    /// <summary>Creates the API.</summary>
    /// <param name="server">The server that has the methods.</param>
    /// <param name="hasUsers">Whether auth is enabled.</param>
    /// <param name="services">Returns the descriptors of all services. Called on the first request, to keep start-up fast.</param>
    /// <param name="logs">For WebSockets.</param>
    /// <param name="takesCertificates">Whether a client's certificate identifies the user, as in a gRPC call. In etcd it does not.</param>
    public JsonGateway(
        GrpcServer server, Func<bool> hasUsers,
        Func<IEnumerable<GrpcService>> services, JsonLimits limits, ILoggerFactory logs,
        bool takesCertificates = false)
    {
        (_server, _hasUsers, _limits, _takesCertificates) = (server, hasUsers, limits, takesCertificates);
        _routes = new Lazy<FrozenDictionary<string, MethodDescriptor>>(() => JsonRoutes.Of(services()));
        _webSockets = new Lazy<RequestDelegate>(() => new WebSocketMiddleware(
            http => http.WebSockets.IsWebSocketRequest ? WebSocketCall.RunAsync(http, AnswerAsync) : AnswerAsync(http),
            Options.Create(new WebSocketOptions()), logs).Invoke);
    }

    /// <summary>Serves a request under <c>/v3</c> or <c>/v3beta</c>.</summary>
    public Task Handle(HttpContext http) =>
        http.Request.Path.Value == "/v3beta" || GrpcText.IsGrpcType(http.Request.ContentType) ? TextResponses.UnknownPath(http)
        : HttpMethods.IsGet(http.Request.Method) ? _webSockets.Value(http)
        : AnswerAsync(http);

    private Task AnswerAsync(HttpContext http)
    {
        var takesCertificate = _takesCertificates || JsonRoutes.IsOwn(http.Request.Path.Value);
        if (http.Features.Get<ClientCertificate>()?.CommonName is { Length: > 0 } && !takesCertificate && _hasUsers())
        {
            // Calls made here carry no client certificate. A client that relies on its own gets an error, and is not treated as anonymous.
            return TextResponses.Write(
                http, StatusCodes.Status400BadRequest, TextResponses.Text,
                "CommonName of client sending a request against gateway will be ignored and not used as expected\n", noSniff: true);
        }

        var path = http.Request.Path.Value!;
        if (path.Length == 3)
        {
            return TextResponses.RedirectAsync(http, JsonRoutes.Root);
        }

        if (TextResponses.HasDoubledSlash(path))
        {
            return TextResponses.UnknownPath(http);
        }

        if (path[3] != '/')
        {
            path = JsonRoutes.Root + path["/v3beta/".Length..];
        }

        if (!_routes.Value.TryGetValue(path, out var method))
        {
            return RefuseAsync(http, StatusCode.NotFound, "Not Found");
        }

        if (!HttpMethods.IsPost(http.Request.Method))
        {
            return RefuseAsync(http, StatusCode.Unimplemented, "Method Not Allowed");
        }

        if (http.Request.Headers["Grpc-Timeout"] is [{ } timeout])
        {
            if (GrpcTimeout.Problem(timeout) is not null)
            {
                return RefuseAsync(http, StatusCode.InvalidArgument, $"invalid grpc-timeout: {timeout}");
            }

            if (IsOver(timeout))
            {
                return RefuseAsync(http, StatusCode.DeadlineExceeded, JsonCall.TooLate);
            }
        }

        foreach (var (name, values) in http.Request.Headers)
        {
            if (JsonCall.IsBinaryMetadata(name)
                && values.Select(static value => BinaryMetadata.Problem(value ?? "")).FirstOrDefault(static found => found is not null) is { } wrong)
            {
                return RefuseAsync(
                    http, StatusCode.InvalidArgument,
                    $"invalid binary header {CultureInfo.InvariantCulture.TextInfo.ToTitleCase(name.ToLowerInvariant())}: {wrong}");
            }
        }

        return new JsonCall(http, method, _limits, takesCertificate).RunAsync(_server);
    }

    /// <summary>Whether a timeout is below the timer resolution of one millisecond, and so expires before the call begins.</summary>
    private static bool IsOver(string timeout) =>
        int.Parse(timeout.AsSpan(..^1), CultureInfo.InvariantCulture) < timeout[^1] switch { 'n' => 1_000_000, 'u' => 1_000, _ => 1 };

    private static Task RefuseAsync(HttpContext http, StatusCode code, string text) =>
        JsonResponse.RefuseAsync(http, new Status(code, text), isStream: false);
}
