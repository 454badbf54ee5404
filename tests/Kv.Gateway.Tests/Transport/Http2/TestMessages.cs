using System.Buffers;
using Grpc.Core;
using Kv.Gateway.Http2.Calls;
using Kv.Gateway.Tests.Services;

namespace Kv.Gateway.Tests.Http2;

/// <summary>Messages of random bytes, which are written in many small pieces as protobuf's are.</summary>
internal static class TestMessages
{
    private const int PieceBytes = 5000;

    /// <summary>Writes a message at once.</summary>
    public static Marshaller<byte[]> InPieces { get; } = Marshallers.Create(
        static (message, context) =>
        {
            context.SetPayloadLength(message.Length);
            WriteInPieces(context.GetBufferWriter(), message);
            context.Complete();
        },
        static context => context.PayloadAsNewBuffer());

    /// <summary>Writes a response as its client reads it.</summary>
    public static Marshaller<byte[]> Deferred { get; } = Marshallers.Create(
        static (message, context) => ((MessageSerializer)context).Defer(Long(message)), static context => context.PayloadAsNewBuffer());

    public static byte[] Bytes(int count)
    {
        var bytes = new byte[count];
        new Random(count).NextBytes(bytes);
        return bytes;
    }

    public static MessagePrefix PrefixOf(int bytes)
    {
        MessagePrefix.TryRead(new ReadOnlySequence<byte>(ServiceHost.Frame(new byte[bytes])), out var prefix);
        return prefix;
    }

    public static void WriteInPieces(IBufferWriter<byte> output, ReadOnlySpan<byte> bytes)
    {
        for (var at = 0; at < bytes.Length; at += PieceBytes)
        {
            var piece = bytes.Slice(at, Math.Min(PieceBytes, bytes.Length - at));
            piece.CopyTo(output.GetSpan(piece.Length));
            output.Advance(piece.Length);
        }
    }

    /// <summary>Like a list of keys, it moves past each piece as it writes it.</summary>
    public static LongMessage Long(ReadOnlyMemory<byte> bytes) => new(bytes.Length, items: 0, (IBufferWriter<byte> output, ref int from, int enough) =>
    {
        var start = from;
        while (from < bytes.Length && from - start < enough)
        {
            var piece = bytes.Span.Slice(from, Math.Min(PieceBytes, bytes.Length - from));
            WriteInPieces(output, piece);
            from += piece.Length;
        }

        return from - start;
    });
}
