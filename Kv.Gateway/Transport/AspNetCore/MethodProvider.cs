using Google.Protobuf;
using Grpc.AspNetCore.Server;
using Grpc.AspNetCore.Server.Model;
using Grpc.Core;
using Kv.Gateway.Grpc;
using Kv.Gateway.Http2;
using Kv.Gateway.Http2.Calls;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.AspNetCore;

/// <summary>A placeholder service class. The methods are bound as delegates, so the package needs no instance for each call.</summary>
internal sealed class AllServices : IGrpcServiceActivator<AllServices>
{
    /// <inheritdoc/>
    public GrpcActivatorHandle<AllServices> Create(IServiceProvider serviceProvider) => new(this, created: false, state: null);

    /// <inheritdoc/>
    public ValueTask ReleaseAsync(GrpcActivatorHandle<AllServices> service) => ValueTask.CompletedTask;
}

/// <summary>Registers the services' methods with Grpc.AspNetCore.</summary>
/// <param name="server">Reads and counts messages.</param>
/// <param name="services">One binding action for each service.</param>
internal sealed class MethodProvider(GrpcServer server, IEnumerable<Action<ServiceBinderBase>> services) : IServiceMethodProvider<AllServices>
{
    /// <inheritdoc/>
    public void OnServiceMethodDiscovery(ServiceMethodProviderContext<AllServices> context)
    {
        var binder = new Binder(server, context);
        foreach (var bind in services)
        {
            bind(binder);
        }
    }

    private sealed class Binder(GrpcServer server, ServiceMethodProviderContext<AllServices> package) : ServiceBinderBase
    {
        private static readonly WriteOptions _withStatus = new(WriteFlags.BufferHint);

        /// <summary>Binds it as a stream of one response, which is the same on the wire. A stream can fail without a costly exception.</summary>
        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, UnaryServerMethod<TRequest, TResponse>? handler)
        {
            var served = server.Find(method.FullName)!;
            package.AddServerStreamingMethod(Counted(method), [], async (_, request, responses, context) =>
            {
                var features = context.GetHttpContext().Features;
                features.GetRequiredFeature<CallTimes>().EndReceiving();
                var sender = features.GetRequiredFeature<MessageSender>();
                var memory = sender.Memory;

                // The package has already received the request, so a large one cannot wait for its memory.
                var bytes = (request as IMessage)?.CalculateSize() ?? 0;
                var fits = bytes <= ResponseMemory.StreamBytes || memory.HasRoomFor(bytes);
                var heldBytes = fits && bytes > ResponseMemory.StreamBytes ? bytes : 0;
                memory.Hold(heldBytes, HeldFor.Running);
                try
                {
                    if (!fits || (memory.IsBehind && !await memory.WaitAsync(context.CancellationToken).ConfigureAwait(false)))
                    {
                        memory.ReportRefusal();
                        throw new RpcException(served.Behind);
                    }

                    var gone = context.CancellationToken;
                    var answer = gone.IsCancellationRequested ? Task.FromCanceled<TResponse>(gone) : handler!(request, context.With(features));
                    await RespondAsync(answer, responses, sender, context).ConfigureAwait(false);
                }
                finally
                {
                    memory.Hold(-heldBytes, HeldFor.Running);
                }
            });
        }

        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, ServerStreamingServerMethod<TRequest, TResponse>? handler) =>
            package.AddServerStreamingMethod(
                Counted(method), [],
                (_, request, responses, context) =>
                    handler!(request, StreamOf(responses, context), context.With(context.GetHttpContext().Features)));

        public override void AddMethod<TRequest, TResponse>(Method<TRequest, TResponse> method, DuplexStreamingServerMethod<TRequest, TResponse>? handler) =>
            package.AddDuplexStreamingMethod(Counted(method), [], (_, requests, responses, context) =>
                handler!(
                    new RequestStream<TRequest>(requests, context.CancellationToken), StreamOf(responses, context),
                    context.With(context.GetHttpContext().Features)));

        private static async Task RespondAsync<T>(Task<T> answer, IServerStreamWriter<Outgoing<T>> responses, MessageSender sender, ServerCallContext context)
        {
            await ((Task)answer).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (context.CancellationToken.IsCancellationRequested)
            {
                context.Status = context.Status.StatusCode == StatusCode.OK ? Status.DefaultCancelled : context.Status;
            }
            else if (answer.Exception?.InnerException is RpcException refusal)
            {
                context.Status = refusal.Status;
            }
            else
            {
                var response = await answer.ConfigureAwait(false);
                responses.WriteOptions = _withStatus;
                await responses.WriteAsync(new Outgoing<T>(response, sender)).ConfigureAwait(false);
            }
        }

        private static ResponseStream<T> StreamOf<T>(IServerStreamWriter<Outgoing<T>> responses, ServerCallContext context) =>
            new(responses, context.GetHttpContext().Features.GetRequiredFeature<MessageSender>(), context.CancellationToken);

        /// <summary>Wraps a method's marshallers so that they count messages and reject malformed ones with <see cref="GrpcServer"/>'s texts.</summary>
        private Method<TRequest, Outgoing<TResponse>> Counted<TRequest, TResponse>(Method<TRequest, TResponse> method)
            where TRequest : class
            where TResponse : class
        {
            var served = (GrpcMethod<TRequest, TResponse>)server.Find(method.FullName)!;
            return new Method<TRequest, Outgoing<TResponse>>(
                method.Type, method.ServiceName, method.Name,
                Marshallers.Create<TRequest>(
                    static (_, _) => throw new InvalidOperationException("Requests are read here, never written."),
                    context => served.Read(context.PayloadAsReadOnlySequence(), isCompressed: false, out _)),
                Marshallers.Create<Outgoing<TResponse>>(
                    (response, context) => response.Sender.Serialize(served.Write(response.Message), context),
                    static _ => throw new InvalidOperationException("Responses are written here, never read.")));
        }
    }
}
