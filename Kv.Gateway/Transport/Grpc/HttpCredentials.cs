using Grpc.Core;

namespace Kv.Gateway.Grpc;

/// <summary>Presents an HTTP request's credentials as a gRPC call context, which the authorizer expects.</summary>
internal sealed class HttpCredentials : ServerCallContext
{
    private readonly HttpContext _http;

    public HttpCredentials(HttpContext http)
    {
        _http = http;
        if (http.Request.Headers.Authorization is [{ Length: > 0 } token])
        {
            RequestHeadersCore.Add("authorization", token);
        }

        this.With(http.Features);
    }

    protected override string MethodCore => _http.Request.Path.Value ?? "";

    protected override string HostCore => "";

    protected override string PeerCore => "";

    protected override DateTime DeadlineCore => DateTime.MaxValue;

    protected override Metadata RequestHeadersCore { get; } = [];

    protected override CancellationToken CancellationTokenCore => _http.RequestAborted;

    protected override Metadata ResponseTrailersCore { get; } = [];

    protected override Status StatusCore { get; set; }

    protected override WriteOptions? WriteOptionsCore { get; set; }

    protected override AuthContext AuthContextCore => throw new NotSupportedException("The identity is in the features.");

    protected override ContextPropagationToken CreatePropagationTokenCore(ContextPropagationOptions? options) =>
        throw new NotSupportedException("No call is made on behalf of an HTTP client.");

    protected override Task WriteResponseHeadersAsyncCore(Metadata responseHeaders) =>
        throw new NotSupportedException("The response is not a gRPC message.");
}
