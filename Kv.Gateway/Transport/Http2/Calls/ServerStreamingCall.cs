using Grpc.Core;

namespace Kv.Gateway.Http2.Calls;

/// <summary>Sends the responses of a stream; each write completes when the client can take more.</summary>
internal sealed class ResponseWriter<TRequest, TResponse>(GrpcMethod<TRequest, TResponse> method, ICallTransport transport) : IServerStreamWriter<TResponse>
    where TRequest : class
    where TResponse : class
{
    /// <inheritdoc/>
    public WriteOptions? WriteOptions { get; set; }

    /// <inheritdoc/>
    public Task WriteAsync(TResponse message) =>
        transport.SendMessage(method.Write(message), isFollowed: WriteOptions is { } options && (options.Flags & WriteFlags.BufferHint) != 0);

    /// <inheritdoc/>
    public Task WriteAsync(TResponse message, CancellationToken cancellationToken) => WriteAsync(message).WaitAsync(cancellationToken);
}

internal sealed class ServerStreamingMethod<TRequest, TResponse>(
    Method<TRequest, TResponse> method, ServerStreamingServerMethod<TRequest, TResponse> handler, GrpcServerSetup setup)
        : GrpcMethod<TRequest, TResponse>(method, setup)
    where TRequest : class
    where TResponse : class
{
    /// <inheritdoc/>
    public override GrpcCall Call(ICallTransport transport) => new ServerStreamingCall(this, handler, transport);

    private sealed class ServerStreamingCall(
        GrpcMethod<TRequest, TResponse> method, ServerStreamingServerMethod<TRequest, TResponse> handler, ICallTransport transport)
        : OneRequestCall<TRequest, TResponse>(method, transport)
    {
        private readonly GrpcMethod<TRequest, TResponse> _method = method;

        protected override void Run(TRequest request) => RunToEnd(() => handler(request, new ResponseWriter<TRequest, TResponse>(_method, Transport), this));
    }
}
