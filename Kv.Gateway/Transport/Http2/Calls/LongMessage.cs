using System.Buffers;
using Grpc.Core;

namespace Kv.Gateway.Http2.Calls;

/// <summary>A long message that is encoded part by part, as its client reads it.</summary>
/// <param name="bytes">Its size.</param>
/// <param name="items">Keys or events in it.</param>
/// <param name="write">Writes a part.</param>
/// <param name="own">Bytes of the items that the store may drop before the client has read them, so that only this message keeps them alive.</param>
internal sealed class LongMessage(long bytes, int items, LongMessage.PartWriter write, long own = 0) : IDeferredData
{
    private const int LongBytes = 64 * 1024;
    private int _next;

    /// <summary>
    /// Writes items from index <paramref name="from"/> until at least <paramref name="enough"/> bytes are written. Advances <paramref name="from"/> and returns
    /// the number of bytes written.
    /// </summary>
    public delegate int PartWriter(IBufferWriter<byte> output, ref int from, int enough);

    /// <inheritdoc/>
    public int Length { get; private set; } = (int)bytes;

    /// <inheritdoc/>
    public long HeldBytes { get; } = ((long)items * nint.Size) + own;

    /// <summary>Whether a message of this size is to be written as a <see cref="LongMessage"/>, and with which serializer.</summary>
    /// <exception cref="RpcException">The message exceeds gRPC's maximum size.</exception>
    public static bool IsNeeded(long bytes, SerializationContext context, out MessageSerializer serializer)
    {
        if (bytes > int.MaxValue)
        {
            throw new RpcException(new Status(StatusCode.ResourceExhausted, $"trying to send message larger than max ({bytes} vs. {int.MaxValue})"));
        }

        serializer = (context as MessageSerializer)!;
        return bytes > LongBytes && serializer is not null;
    }

    /// <summary>Takes the message out of a writer, without its prefix. Bytes that are already encoded are copied.</summary>
    public static LongMessage Take(DataWriter data)
    {
        var message = (LongMessage?)data.Deferred ?? CopyOf(data);
        data.Clear();
        return message;
    }

    /// <summary>Returns a queue of the remaining bytes. Reading it does not advance this message.</summary>
    public DataQueue Read()
    {
        var queue = new DataQueue();
        queue.Add((LongMessage)MemberwiseClone());
        return queue;
    }

    /// <inheritdoc/>
    public void WriteNext(IBufferWriter<byte> output, int enough) => Length -= write(output, ref _next, enough);

    private static LongMessage CopyOf(DataWriter data)
    {
        var copy = new ArrayBufferWriter<byte>(data.Length);
        data.CopyTo(copy);
        var payload = copy.WrittenMemory[MessagePrefix.Bytes..];
        return new LongMessage(payload.Length, items: 0, WritePart, own: data.Length);

        int WritePart(IBufferWriter<byte> output, ref int from, int enough)
        {
            var count = Math.Min(enough, payload.Length - from);
            output.Write(payload.Span.Slice(from, count));
            from += count;
            return count;
        }
    }
}
