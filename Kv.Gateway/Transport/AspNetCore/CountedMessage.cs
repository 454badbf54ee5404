using System.Buffers;
using Grpc.Core;
using Kv.Gateway.Http2.Calls;

namespace Kv.Gateway.AspNetCore;

/// <summary>Reports the size of a response message to the call's observer while the message is serialized.</summary>
internal sealed class CountedMessage(SerializationContext message, ICallObserver calls) : SerializationContext
{
    /// <inheritdoc/>
    public override void SetPayloadLength(int payloadLength)
    {
        calls.Sent(payloadLength);
        message.SetPayloadLength(payloadLength);
    }

    /// <inheritdoc/>
    public override IBufferWriter<byte> GetBufferWriter() => message.GetBufferWriter();

    /// <inheritdoc/>
    public override void Complete() => message.Complete();

    /// <inheritdoc/>
    public override void Complete(byte[] payload)
    {
        calls.Sent(payload.Length);
        message.Complete(payload);
    }
}
