using Grpc.Core;
using Kv.Actors.Model;

namespace Kv.Gateway.Grpc;

/// <summary>Binds a service so that the calls which a client can leave open count against <c>kv.limits.max-streams</c>.</summary>
/// <param name="binder">Takes the methods.</param>
/// <param name="streams">The open calls of each connection.</param>
internal sealed class StreamLimitBinder(ServiceBinderBase binder, ClientCounts<string> streams) : ServiceBinderBase
{
    /// <inheritdoc/>
    public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler)
    {
        if (method.FullName is not ("/v3lockpb.Lock/Lock" or "/v3electionpb.Election/Campaign"))
        {
            binder.AddMethod(method, handler);
            return;
        }

        binder.AddMethod(method, async (TRequest request, ServerCallContext context) =>
        {
            using var open = Open(context);
            return await handler!(request, context).ConfigureAwait(false);
        });
    }

    /// <inheritdoc/>
    public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, ServerStreamingServerMethod<TRequest, TResponse>? handler) =>
        binder.AddMethod(method, async (TRequest request, IServerStreamWriter<TResponse> responses, ServerCallContext context) =>
        {
            using var open = Open(context);
            await handler!(request, responses, context).ConfigureAwait(false);
        });

    /// <inheritdoc/>
    public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, DuplexStreamingServerMethod<TRequest, TResponse>? handler) =>
        binder.AddMethod(method, async (IAsyncStreamReader<TRequest> requests, IServerStreamWriter<TResponse> responses, ServerCallContext context) =>
        {
            using var open = Open(context);
            await handler!(requests, responses, context).ConfigureAwait(false);
        });

    private OpenStream Open(ServerCallContext context)
    {
        var connection = context.Peer;
        return streams.TryTake(connection) ? new OpenStream(streams, connection) : throw ErrorMap.Exception(KvError.TooManyStreams);
    }

    private readonly struct OpenStream(ClientCounts<string> streams, string connection) : IDisposable
    {
        public void Dispose() => streams.Release(connection);
    }
}
