using System.Buffers;
using Grpc.Core;
using Kv.Actors.Apply;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Actors.Watch;
using Kv.Gateway.Grpc;
using Kv.Gateway.Http2.Calls;
using WatchResponse = Kv.Actors.Watch.WatchResponse;

namespace Kv.Gateway.Services;

/// <summary>A watch response with its header, which is written from shared events.</summary>
/// <param name="Header">The header fields.</param>
public sealed record WatchFrame(WatchResponse Response, WatchHeader Header)
{
    /// <summary>Writes a part of the message, as <see cref="WatchWire.WritePart"/> does.</summary>
    internal int WritePart(IBufferWriter<byte> output, ref int from, int enough) => WatchWire.WritePart(output, Response, Header, ref from, enough);
}

/// <summary>etcdserverpb.Watch as a gRPC method: like generated code, but events are encoded without message objects.</summary>
public static class WatchBinding
{
    /// <summary>The service's name on the wire.</summary>
    public const string ServiceName = "etcdserverpb.Watch";

    private static readonly Method<WatchRequest, WatchFrame> WatchMethod = new(
        MethodType.DuplexStreaming,
        ServiceName,
        "Watch",
        MessageMarshaller.Of(WatchRequest.Parser, Check),
        Marshallers.Create<WatchFrame>(Write, static _ => throw new InvalidOperationException("Watch responses are written here, never read.")));

    /// <summary>Adds the service's method to a server.</summary>
    public static void BindService(ServiceBinderBase binder, WatchBase service) => binder.AddMethod(WatchMethod, service.Watch);

    private static void Check(ReadOnlyMemory<byte> watch)
    {
        if (RequestComplexity.IsWatchExcessive(watch))
        {
            throw new RpcException(new Status(StatusCode.InvalidArgument, "a message has several watch requests"));
        }
    }

    private static void Write(WatchFrame frame, SerializationContext context)
    {
        var bytes = WatchWire.SizeOf(frame.Response, frame.Header);
        if (frame.Response.Count > 0 && LongMessage.IsNeeded(bytes, context, out var serializer))
        {
            serializer.Defer(new LongMessage(bytes, frame.Response.Count, frame.WritePart));
            return;
        }

        context.SetPayloadLength((int)bytes);
        var output = context.GetBufferWriter();
        output.Advance(WatchWire.Write(output.GetSpan((int)bytes), frame.Response, frame.Header));
        context.Complete();
    }

    /// <summary>Base class of the watch service.</summary>
    public abstract class WatchBase
    {
        /// <summary>Any number of watchers on one stream.</summary>
        public abstract Task Watch(IAsyncStreamReader<WatchRequest> requestStream, IServerStreamWriter<WatchFrame> responseStream, ServerCallContext context);
    }
}
