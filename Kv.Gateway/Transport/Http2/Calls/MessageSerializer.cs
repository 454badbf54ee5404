using System.Buffers;
using System.Buffers.Binary;
using Grpc.Core;

namespace Kv.Gateway.Http2.Calls;

/// <summary>Writes messages in gRPC's framing: a flag, a four-byte length, the message. There is one instance per thread.</summary>
internal sealed class MessageSerializer : SerializationContext
{
    [ThreadStatic]
    private static MessageSerializer? _own;

    private readonly DataWriter _data = new();

    /// <summary>Writes a message.</summary>
    /// <returns>The bytes, valid until the thread writes its next message.</returns>
    public static DataWriter Write<T>(Marshaller<T> marshaller, T message)
    {
        var own = _own ??= new MessageSerializer();
        own.SetPayloadLength(0);
        try
        {
            marshaller.ContextualSerializer(message, own);
        }
        catch
        {
            own._data.Clear();
            throw;
        }

        var prefix = own._data.First;
        prefix[0] = 0;                                         // not compressed
        BinaryPrimitives.WriteInt32BigEndian(prefix[1..], own._data.Length - MessagePrefix.Bytes);
        return own._data;
    }

    /// <summary>Takes a message that is encoded as the client reads it.</summary>
    public void Defer(IDeferredData message)
    {
        SetPayloadLength(0);
        _data.Defer(message);
    }

    /// <inheritdoc/>
    public override void SetPayloadLength(int payloadLength)
    {
        _data.Begin(payloadLength + MessagePrefix.Bytes);
        _data.GetSpan(MessagePrefix.Bytes);
        _data.Advance(MessagePrefix.Bytes);
    }

    /// <inheritdoc/>
    public override IBufferWriter<byte> GetBufferWriter() => _data;

    /// <inheritdoc/>
    public override void Complete()
    {
    }

    /// <inheritdoc/>
    public override void Complete(byte[] payload)
    {
        SetPayloadLength(payload.Length);
        _data.Write(payload);
    }
}
