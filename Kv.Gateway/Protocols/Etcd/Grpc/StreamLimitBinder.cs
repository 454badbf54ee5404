using Grpc.Core;
using Kv.Actors.Model;

namespace Kv.Gateway.Grpc;

/// <summary>Binds a service so that the calls which a client can leave open are charged to its connection.</summary>
/// <param name="binder">Takes the methods.</param>
internal sealed class StreamLimitBinder(ServiceBinderBase binder, MemoryAccount memory) : ServiceBinderBase
{
    /// <inheritdoc/>
    public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler)
    {
        if (!CallContextExtensions.WaitsForLock(method.FullName))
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
        var client = context.AccountIn(memory);
        var cost = context.Method == "/etcdserverpb.Lease/LeaseKeepAlive" ? MemoryCost.KeepAliveStream : MemoryCost.WatchStream;
        if (client.TryTake(cost))
        {
            return new OpenStream(client, cost);
        }

        // etcd's clients open a stream again after UNAVAILABLE, possibly on another member.
        throw memory.Limits.Streams is null
            ? new RpcException(new Status(StatusCode.Unavailable, $"kvactors: too many open streams ({MemoryAccount.Setting})"))
            : ErrorMap.Exception(KvError.TooManyStreams);
    }

    private readonly struct OpenStream(ClientAccount client, MemoryCost cost) : IDisposable
    {
        public void Dispose() => client.Release(cost);
    }
}
