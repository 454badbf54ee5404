using System.Buffers;
using Google.Protobuf;
using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;
using Kv.Gateway.Http2.Calls;

namespace Kv.Gateway.Grpc;

/// <summary>Encodes the keys of a lease as the client reads them, because they can be all keys of the store.</summary>
internal static class LeaseKeysMarshaller
{
    /// <summary>The memory of the object that wraps a key in a response.</summary>
    public const int KeyBytes = 32;

    public static Marshaller<LeaseTimeToLiveResponse> Instance { get; } =
        Marshallers.Create(Write, static context => LeaseTimeToLiveResponse.Parser.ParseFrom(context.PayloadAsReadOnlySequence()));

    private static void Write(LeaseTimeToLiveResponse response, SerializationContext context)
    {
        var bytes = response.CalculateSize();
        if (LongMessage.IsNeeded(bytes, context, out var serializer))
        {
            serializer.Defer(new LongMessage(bytes, response.Keys.Count, WritePart, own: (long)response.Keys.Count * KeyBytes));
            return;
        }

        context.SetPayloadLength(bytes);
        response.WriteTo(context.GetBufferWriter());
        context.Complete();

        // Protobuf reads consecutive messages as one.
        int WritePart(IBufferWriter<byte> output, ref int from, int enough)
        {
            var part = from > 0 ? new LeaseTimeToLiveResponse()
                : new LeaseTimeToLiveResponse { Header = response.Header, ID = response.ID, TTL = response.TTL, GrantedTTL = response.GrantedTTL };
            for (var keyBytes = 0; from < response.Keys.Count && keyBytes < enough; from++)
            {
                part.Keys.Add(response.Keys[from]);
                keyBytes += response.Keys[from].Length;
            }

            part.WriteTo(output);
            return part.CalculateSize();
        }
    }
}
