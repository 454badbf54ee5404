using Grpc.Core;
using Kv.Gateway.Http;
using Kv.Gateway.Http2;
using Kv.Gateway.Http2.Calls;
using Kv.Gateway.Logging;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Kestrel;

/// <summary>Dispatches HTTP/2 requests: gRPC calls to their methods, and all others to the pipeline that also serves HTTP/1.1.</summary>
/// <param name="server">The gRPC methods.</param>
/// <param name="log">Receives unexpected failures.</param>
internal sealed class Http2Dispatcher(GrpcServer server, ILogger log) : IHttp2Application
{
    /// <summary>The longest path, including its query. This is Kestrel's limit for HTTP/1.1.</summary>
    private const int MaxPathBytes = 8 * 1024;

    private static readonly byte[][] _knownFields =
    [
        .. BrowserHeaders.Names.Concat(["client-api-version", "hasleader", "token", "authorization", "user-agent"]).Select(System.Text.Encoding.ASCII.GetBytes),
    ];

    /// <inheritdoc/>
    public byte[][] KnownFields => _knownFields;

    /// <summary>Serves the requests that are not gRPC calls.</summary>
    public required RequestDelegate Pipeline { get; init; }

    /// <summary>Checks the gRPC calls, which do not pass <see cref="Pipeline"/>. By default, no foreign origin is allowed.</summary>
    public BrowserGuard Browsers { get; init; } = new([], [], static () => []);

    /// <inheritdoc/>
    public Http2Stream? Begin(RequestHead head, Http2Connection connection, int stream)
    {
        if (head.Reset != Http2Error.None)
        {
            connection.Output.SendReset(stream, head.Reset);
            return null;
        }

        if (head.Refusal is var (status, text))
        {
            connection.SendOnlyHeaders(stream, GrpcHeaders.Only(new Status(StatusCode.Internal, text), null, status));
            return null;
        }

        var role = ListenerRoleMiddleware.RoleOf(connection.Context.Features);
        if (role is ListenerRole.Http or ListenerRole.Metrics)
        {
            return Request(head, connection, stream);
        }

        if (head.IsCall && BrowserRefusal(head, connection) is var (httpStatus, reason))
        {
            connection.SendOnlyHeaders(stream, GrpcHeaders.Only(new Status(StatusCode.PermissionDenied, reason), null, httpStatus));
            return null;
        }

        if (head.IsCall)
        {
            return Call(head, connection, stream);
        }

        if (role == ListenerRole.All && MethodOf(head.Path) is null)
        {
            return Request(head, connection, stream);
        }

        var refusal = new Status(StatusCode.InvalidArgument, $"invalid gRPC request content-type \"{head.ContentType?.Text}\"");
        connection.SendOnlyHeaders(stream, GrpcHeaders.Only(refusal, null, StatusCodes.Status415UnsupportedMediaType));
        return null;
    }

    /// <inheritdoc/>
    public void Failed(Exception failure) => log.CallFailed("", failure);

    /// <summary>Asks the guard about a call that has a browser's headers. Other calls allocate nothing here.</summary>
    private (int Status, string Text)? BrowserRefusal(RequestHead head, Http2Connection connection)
    {
        if (!Array.Exists(head.Fields, static field => field.IsNamed(BrowserHeaders.Origin) || field.IsNamed(BrowserHeaders.Site)))
        {
            return null;
        }

        var features = new FeatureCollection(connection.Context.Features);
        features.Set<IHttpRequestFeature>(Http2PipelineRequest.RequestOf(head, connection, Stream.Null));
        return Browsers.Refusal(new DefaultHttpContext(features).Request);
    }

    private Http2Call Call(RequestHead head, Http2Connection connection, int stream)
    {
        var call = new Http2Call(connection, stream, head);
        connection.Open(call);
        if (MethodOf(head.Path) is { } method)
        {
            call.Begin(server, method);
        }
        else
        {
            server.Refuse(
                head.Path is null ? "" : System.Text.Encoding.UTF8.GetString(head.Path.Value.AsSpan(0, Math.Min(head.Path.Value.Length, MaxPathBytes))), call);
        }

        return call;
    }

    /// <summary>Finds a path's method. The result is cached on the header field, which the connection's HPACK table reuses.</summary>
    private GrpcMethod? MethodOf(HeaderField? path)
    {
        if (path is { Route: null, Value.Length: <= MaxPathBytes })
        {
            path.Route = server.Find(path.Text);
        }

        return path?.Route as GrpcMethod;
    }

    private Http2PipelineRequest Request(RequestHead head, Http2Connection connection, int stream)
    {
        var request = new Http2PipelineRequest(connection, stream);
        connection.Open(request);
        request.Begin(head, head.Path?.Value.Length > MaxPathBytes ? RefuseLong : Pipeline, log);
        return request;
    }

    private static Task RefuseLong(HttpContext http) =>
        TextResponses.Write(http, StatusCodes.Status414UriTooLong, TextResponses.Text, "URI Too Long\n", noSniff: true);
}
