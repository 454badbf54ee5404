using Google.Protobuf;
using Grpc.Core;
using Kv.Actors.Apply;
using Kv.Actors.Model;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Grpc;
using Kv.Gateway.Http2.Calls;

namespace Kv.Gateway.Services;

/// <summary>Binds etcdserverpb.KV like generated code, except that responses with many keys are encoded directly from the store's versions.</summary>
public static class KvBinding
{
    /// <summary>The service's name on the wire.</summary>
    public const string ServiceName = "etcdserverpb.KV";

    private static readonly Method<RangeRequest, RangeResponseEncoder> RangeMethod =
        new(MethodType.Unary, ServiceName, "Range", MessageMarshaller.Of(RangeRequest.Parser), Written<RangeResponseEncoder>());

    private static readonly Method<RangeRequest, RangeStreamResponse> RangeStreamMethod =
        new(
            MethodType.ServerStreaming, ServiceName, "RangeStream", MessageMarshaller.Of(RangeRequest.Parser),
            MessageMarshaller.Of(RangeStreamResponse.Parser));

    private static readonly Method<RangeRequest, RangeChunkEncoder> EncodedRangeStreamMethod =
        new(MethodType.ServerStreaming, ServiceName, "RangeStream", RangeStreamMethod.RequestMarshaller, Written<RangeChunkEncoder>());

    private static readonly Method<PutRequest, PutResponse> PutMethod = Unary("Put", PutRequest.Parser, PutResponse.Parser);

    private static readonly Method<DeleteRangeRequest, DeleteRangeResponseEncoder> DeleteRangeMethod =
        new(MethodType.Unary, ServiceName, "DeleteRange", MessageMarshaller.Of(DeleteRangeRequest.Parser), Written<DeleteRangeResponseEncoder>());

    private static readonly Method<CompactionRequest, CompactionResponse> CompactMethod =
        Unary("Compact", CompactionRequest.Parser, CompactionResponse.Parser);

    private static Marshaller<T> Written<T>()
        where T : KeyValueResponseEncoder => Marshallers.Create<T>(
        static (reply, context) =>
        {
            var bytes = reply.Size();
            if (LongMessage.IsNeeded(bytes, context, out var serializer))
            {
                serializer.Defer(new LongMessage(bytes, reply.Kvs.Length, reply.WritePart, reply.CountOwnBytes()));
                return;
            }

            context.SetPayloadLength((int)bytes);
            reply.WriteTo(context.GetBufferWriter());
            context.Complete();
        },
        NeverRead<T>);

    /// <summary>Adds the service's methods to a server.</summary>
    /// <param name="binder">The server.</param>
    /// <param name="service">Implements the methods.</param>
    /// <param name="maxTxnParts">A transaction with more compares and operations than this is refused before it is parsed.</param>
    public static void BindService(ServiceBinderBase binder, KvBase service, int maxTxnParts)
    {
        binder.AddMethod(RangeMethod, service.Range);
        if (service is KvService own)
        {
            binder.AddMethod(EncodedRangeStreamMethod, (request, chunks, context) => own.StreamRangeAsync(request, chunks.WriteAsync, context));
        }
        else
        {
            binder.AddMethod(RangeStreamMethod, service.RangeStream);
        }

        binder.AddMethod(PutMethod, service.Put);
        binder.AddMethod(DeleteRangeMethod, service.DeleteRange);
        binder.AddMethod(TxnMethod(maxTxnParts), service.EncodedTxnAsync);
        binder.AddMethod(CompactMethod, service.Compact);
    }

    private static Method<TxnRequest, TxnResponseEncoder> TxnMethod(int maxParts)
    {
        var requests = MessageMarshaller.Of(TxnRequest.Parser, txn =>
        {
            if (RequestComplexity.IsTxnExcessive(txn, Math.Max(maxParts, txn.Length / RequestComplexity.BytesPerPart)))
            {
                throw ErrorMap.Exception(KvError.TooManyOps);
            }
        });
        var responses = Marshallers.Create<TxnResponseEncoder>(Write, NeverRead<TxnResponseEncoder>);
        return new Method<TxnRequest, TxnResponseEncoder>(MethodType.Unary, ServiceName, "Txn", requests, responses);
    }

    private static void Write(TxnResponseEncoder response, SerializationContext context)
    {
        var bytes = response.Size();
        if (LongMessage.IsNeeded(bytes, context, out var serializer))
        {
            var template = response.ToTemplate();
            serializer.Defer(new LongMessage(bytes, template.Keys, template.WritePart, template.MemoryBytes + response.CountOwnBytes()));
            return;
        }

        context.SetPayloadLength((int)bytes);
        response.WriteTo(context.GetBufferWriter());
        context.Complete();
    }

    private static T NeverRead<T>(DeserializationContext _) => throw new InvalidOperationException("These responses are written here, never read.");

    private static Method<TRequest, TResponse> Unary<TRequest, TResponse>(string name, MessageParser<TRequest> request, MessageParser<TResponse> response)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse> =>
        new(MethodType.Unary, ServiceName, name, MessageMarshaller.Of(request), MessageMarshaller.Of(response));

    /// <summary>Base class of the KV service.</summary>
    public abstract class KvBase
    {
        /// <summary>Reads keys.</summary>
        public abstract Task<RangeResponseEncoder> Range(RangeRequest request, ServerCallContext context);

        /// <summary>Reads keys in chunks of one pinned revision.</summary>
        public abstract Task RangeStream(RangeRequest request, IServerStreamWriter<RangeStreamResponse> responseStream, ServerCallContext context);

        /// <summary>Sets a key.</summary>
        public abstract Task<PutResponse> Put(PutRequest request, ServerCallContext context);

        /// <summary>Deletes keys.</summary>
        public abstract Task<DeleteRangeResponseEncoder> DeleteRange(DeleteRangeRequest request, ServerCallContext context);

        /// <summary>Compares, then does one of two lists of operations.</summary>
        public abstract Task<TxnResponse> Txn(TxnRequest request, ServerCallContext context);

        /// <summary>Forgets history below a revision.</summary>
        public abstract Task<CompactionResponse> Compact(CompactionRequest request, ServerCallContext context);

        /// <summary>Like <see cref="Txn"/>, for a response that is encoded while the client reads it.</summary>
        internal virtual async Task<TxnResponseEncoder> EncodedTxnAsync(TxnRequest request, ServerCallContext context) =>
            new(await Txn(request, context).ConfigureAwait(false));
    }
}
