using System.Buffers;
using System.Buffers.Binary;
using System.Globalization;
using System.IO.Compression;
using Google.Protobuf;
using Grpc.Core;
using Kv.Persistence.GarbageCollection;

namespace Kv.Gateway.Http2.Calls;

/// <summary>Decodes request messages; malformed ones are refused with grpc-go's error texts.</summary>
internal sealed class MessageDecoder : DeserializationContext
{
    private const int CopyBytes = 64 * 1024;

    [ThreadStatic]
    private static MessageDecoder? _own;

    private ReadOnlySequence<byte> _payload;

    /// <inheritdoc/>
    public override int PayloadLength => (int)_payload.Length;

    /// <summary>Checks a message by its prefix, before the rest has arrived.</summary>
    /// <param name="encoding">The request's <c>grpc-encoding</c>.</param>
    /// <param name="maxBytes">Largest message that is accepted.</param>
    /// <returns>Null when the message is acceptable.</returns>
    public static Status? Refusal(MessagePrefix prefix, string? encoding, int maxBytes)
    {
        if (prefix.Length > maxBytes)
        {
            return new Status(
                StatusCode.ResourceExhausted,
                string.Create(CultureInfo.InvariantCulture, $"grpc: received message larger than max ({prefix.Length} vs. {maxBytes})"));
        }

        if (prefix.Flag > 1)
        {
            return new Status(StatusCode.Internal, string.Create(CultureInfo.InvariantCulture, $"grpc: received unexpected payload format {prefix.Flag}"));
        }

        return encoding is null or "" or "identity"
            ? prefix.Flag == 0 ? null : new Status(StatusCode.Internal, "grpc: compressed flag set with identity or empty encoding")
            : encoding is "gzip" ? null
            : new Status(StatusCode.Unimplemented, $"grpc: Decompressor is not installed for grpc-encoding \"{encoding}\"");
    }

    /// <summary>Returns grpc-go's status for a request body that ends in mid-message.</summary>
    /// <param name="received">Bytes received of the prefix and the message.</param>
    /// <returns>Null when a request stream has ended cleanly; a partial prefix is ignored.</returns>
    public static Status? CutOff(long received, MethodType type)
    {
        var hasPrefix = received >= MessagePrefix.Bytes;
        return type switch
        {
            MethodType.Unary => new Status(StatusCode.Unknown, hasPrefix ? "unexpected EOF" : "EOF"),
            _ when hasPrefix => new Status(StatusCode.Internal, "unexpected EOF"),
            MethodType.ServerStreaming => new Status(StatusCode.Internal, "cardinality violation: received no request message from non-client-streaming RPC"),
            _ => null,
        };
    }

    /// <summary>Runs a function that only decodes a request. Some requests take many times their size, so a lack of memory refuses just that one.</summary>
    /// <exception cref="RpcException">There is no memory for it, or the function has refused it.</exception>
    public static TResult Decode<TState, TResult>(TState state, Func<TState, TResult> decode)
    {
        try
        {
            return LargeArrays.Allocate(state, decode);
        }
        catch (ArrayRefusedException refused)
        {
            throw new RpcException(new Status(StatusCode.ResourceExhausted, "not enough memory to decode the request", refused));
        }
    }

    /// <summary>Reads a message.</summary>
    /// <param name="marshaller">The marshaller of its type.</param>
    /// <param name="payload">Its bytes, not compressed.</param>
    /// <param name="isStream">Whether the call streams, because grpc-go's error text differs then.</param>
    /// <exception cref="RpcException">The payload is not a valid message.</exception>
    public static T Read<T>(Marshaller<T> marshaller, in ReadOnlySequence<byte> payload, bool isStream)
    {
        var own = _own ??= new MessageDecoder();
        own._payload = payload;
        try
        {
            return Decode<DeserializationContext, T>(own, marshaller.ContextualDeserializer);
        }
        catch (Exception e) when (e is InvalidProtocolBufferException or InvalidDataException)
        {
            var refusal = isStream ? "grpc: failed to unmarshal the received message" : "grpc: error unmarshalling request";
            throw new RpcException(new Status(StatusCode.Internal, $"{refusal}: proto: cannot parse invalid wire-format data", e));
        }
        finally
        {
            own._payload = default;
        }
    }

    /// <inheritdoc/>
    public override ReadOnlySequence<byte> PayloadAsReadOnlySequence() => _payload;

    /// <inheritdoc/>
    public override byte[] PayloadAsNewBuffer() => _payload.ToArray();

    /// <summary>Decompresses a gzip message. The limit is checked during decompression, because a few kilobytes can expand to gigabytes.</summary>
    /// <param name="payload">Its bytes.</param>
    /// <param name="maxBytes">Largest message that is accepted.</param>
    /// <exception cref="RpcException">The message is too large or damaged.</exception>
    public static byte[] Unpack(in ReadOnlySequence<byte> payload, int maxBytes) =>
        Decode((Payload: payload, MaxBytes: maxBytes), static packed => Decompress(packed.Payload, packed.MaxBytes));

    private static byte[] Decompress(in ReadOnlySequence<byte> payload, int maxBytes)
    {
        var packed = new MemoryStream(payload.ToArray());
        using var unpacking = new GZipStream(packed, CompressionMode.Decompress);
        using var unpacked = new MemoryStream();
        var buffer = Pool.Rent<byte>(CopyBytes);
        try
        {
            while (unpacking.Read(buffer) is var read and > 0)
            {
                unpacked.Write(buffer, 0, read);
                if (unpacked.Length > maxBytes)
                {
                    throw new RpcException(new Status(
                        StatusCode.ResourceExhausted,
                        string.Create(CultureInfo.InvariantCulture, $"grpc: received message after decompression larger than max {maxBytes}")));
                }
            }

            // .NET does not detect a truncated stream, so compare the length with the one in the last four bytes.
            if (payload.Length < 4 || BinaryPrimitives.ReadInt32LittleEndian(payload.Slice(payload.Length - 4).ToArray()) != (int)unpacked.Length)
            {
                throw new InvalidDataException("unexpected EOF");
            }

            return unpacked.ToArray();
        }
        catch (Exception damaged) when (damaged is InvalidDataException or IOException)
        {
            throw new RpcException(new Status(StatusCode.Internal, $"grpc: failed to decompress the received message: {damaged.Message}", damaged));
        }
        finally
        {
            Pool.Return(buffer);
        }
    }
}
