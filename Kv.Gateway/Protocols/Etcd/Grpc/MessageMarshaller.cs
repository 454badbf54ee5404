using System.Buffers;
using Google.Protobuf;
using Grpc.Core;
using Kv.Actors.Apply;
using Kv.Persistence.GarbageCollection;

namespace Kv.Gateway.Grpc;

/// <summary>Creates marshallers that read and write protobuf messages directly in the call's buffers.</summary>
/// <remarks>Unknown fields are skipped. The parser would keep them as objects fifty times their wire size, even for unauthenticated clients.</remarks>
internal static class MessageMarshaller
{
    /// <summary>Larger arrays would stay in the pool after a burst, and keep their regions of the heap from being released.</summary>
    private const int MaxPooledBytes = 64 * 1024;

    /// <summary>Creates the marshaller of a message type.</summary>
    /// <param name="check">Throws an <see cref="RpcException"/> for bytes that must not be parsed, and does not keep them; null accepts all.</param>
    public static Marshaller<T> Of<T>(MessageParser<T> parser, Action<ReadOnlyMemory<byte>>? check = null)
        where T : class, IMessage<T>
    {
        var known = parser.WithDiscardUnknownFields(true);
        return Marshallers.Create(
            static (message, context) =>
            {
                context.SetPayloadLength(message.CalculateSize());
                message.WriteTo(context.GetBufferWriter());
                context.Complete();
            },
            context =>
            {
                var bytes = context.PayloadAsReadOnlySequence();
                if (check is not null)
                {
                    Check(check, bytes);
                }

                return (T)Parse(known, bytes);
            });
    }

    /// <summary>Makes the marshaller of a generated service skip unknown fields of requests.</summary>
    /// <param name="generated">Writes messages.</param>
    /// <param name="parser">The parser of the message type.</param>
    public static Marshaller<T> WithoutUnknownFields<T>(Marshaller<T> generated, MessageParser parser)
        where T : class
    {
        var known = parser.WithDiscardUnknownFields(true);
        return Marshallers.Create(generated.ContextualSerializer, context => (T)Parse(known, context.PayloadAsReadOnlySequence()));
    }

    private static void Check(Action<ReadOnlyMemory<byte>> check, in ReadOnlySequence<byte> bytes)
    {
        if (bytes.IsSingleSegment || bytes.Length > MaxPooledBytes)
        {
            check(bytes.IsSingleSegment ? bytes.First : LargeArrays.CopyOf(bytes));
            return;
        }

        var length = (int)bytes.Length;
        var copy = Pool.Rent<byte>(length);
        try
        {
            bytes.CopyTo(copy);
            check(copy.AsMemory(0, length));
        }
        finally
        {
            Pool.Return(copy);
        }
    }

    /// <summary>Parses a message. If its computed size differs from the input's, also checks the input for invalid wire types.</summary>
    /// <exception cref="InvalidDataException">A field has an invalid wire type.</exception>
    private static IMessage Parse(MessageParser known, in ReadOnlySequence<byte> bytes)
    {
        var message = known.ParseFrom(bytes);
        return message.CalculateSize() == bytes.Length || !RequestComplexity.HasBadWireType(LargeArrays.CopyOf(bytes), message.Descriptor)
            ? message
            : throw new InvalidDataException("a field has a wire type that protobuf does not have");
    }
}
