using System.Buffers;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Grpc.Core;
using Kv.Gateway.Http;

namespace Kv.Gateway.CommandEndpoints;

/// <summary>The member's side of a client command: checks and reads its requests, and sends lines of JSON.</summary>
internal static class CommandHttp
{
    /// <summary>Returns a route whose handler only gets a POST of JSON that does not come from a browser.</summary>
    public static HttpRoute Route(string path, RequestDelegate serve) =>
        new(path, http => Problem(http.Request) is { } problem ? RefuseAsync(http, problem) : serve(http));

    /// <summary>Reads a request's body; null if it exceeds <paramref name="maxBytes"/>.</summary>
    public static async Task<ReadOnlyMemory<byte>?> ReadBodyAsync(HttpContext http, long maxBytes)
    {
        var body = new ArrayBufferWriter<byte>();
        while (await http.Request.Body.ReadAsync(body.GetMemory(4096), http.RequestAborted).ConfigureAwait(false) is > 0 and var read)
        {
            body.Advance(read);
            if (body.WrittenCount > maxBytes)
            {
                return null;
            }
        }

        return body.WrittenMemory;
    }

    /// <summary>Reads a request's JSON.</summary>
    /// <exception cref="RpcException">It is too large or invalid.</exception>
    public static async Task<T> ReadAsync<T>(HttpContext http, JsonTypeInfo<T> type, long maxBytes)
    {
        var body = await ReadBodyAsync(http, maxBytes).ConfigureAwait(false) ?? throw Invalid($"the request exceeds {maxBytes} bytes");
        try
        {
            return JsonSerializer.Deserialize(body.Span, type) ?? throw Invalid("the request is null");
        }
        catch (JsonException wrong)
        {
            throw Invalid($"the request is not valid at {wrong.Path}");
        }

        static RpcException Invalid(string text) => new(new Status(StatusCode.InvalidArgument, text));
    }

    /// <summary>Responds with an error. The response must not have started.</summary>
    public static Task RefuseAsync(HttpContext http, Status status)
    {
        http.Response.StatusCode = status.StatusCode switch
        {
            StatusCode.Unauthenticated => StatusCodes.Status401Unauthorized,
            StatusCode.PermissionDenied => StatusCodes.Status403Forbidden,
            StatusCode.Unimplemented => StatusCodes.Status405MethodNotAllowed,
            StatusCode.ResourceExhausted => StatusCodes.Status429TooManyRequests,
            StatusCode.Unavailable => StatusCodes.Status503ServiceUnavailable,
            _ => StatusCodes.Status400BadRequest,
        };
        var failure = new CommandFailure((int)status.StatusCode, status.Detail);
        return SendLineAsync(http, JsonSerializer.SerializeToUtf8Bytes(failure, CommandWire.Default.CommandFailure));
    }

    /// <summary>Sends one line of a response.</summary>
    public static Task SendLineAsync(HttpContext http, byte[] json)
    {
        if (!http.Response.HasStarted)
        {
            http.Response.ContentType = "application/json";
            http.Response.Headers.XContentTypeOptions = "nosniff";
        }

        return JsonBody.SendCountedAsync(http, (byte[])[.. json, (byte)'\n'], isOnly: false);
    }

    private static Status? Problem(HttpRequest request) =>
        BrowserHeaders.IsFromBrowser(request) ? new Status(StatusCode.PermissionDenied, "web pages may not call this")
        : !HttpMethods.IsPost(request.Method) ? new Status(StatusCode.Unimplemented, "this endpoint needs POST")
        : !request.HasJsonContentType() ? new Status(StatusCode.InvalidArgument, "this endpoint needs Content-Type: application/json")
        : null;
}
