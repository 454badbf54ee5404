using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Kv.Gateway.Http2;
using Kv.Gateway.Http2.Calls;

namespace Kv.Gateway.Json;

/// <summary>Converts a body of JSON objects to gRPC's messages, one at a time.</summary>
/// <remarks>
/// An object that is not a valid message fails the read with INVALID_ARGUMENT, which becomes the call's status. Earlier objects have already been served.
/// </remarks>
/// <param name="isStream">Whether the body has any number of objects. Otherwise only the first is read, and an empty body is an empty message.</param>
/// <param name="limits">Limits of an object.</param>
/// <param name="memory">Accounts for a partly received object, and for a message until the next is requested.</param>
internal sealed class JsonRequestReader(PipeReader body, MessageDescriptor type, bool isStream, JsonLimits limits, ClientMemory memory) : IDisposable
{
    /// <summary>Largest ratio of JSON to the message's size: 4/3 for base64, the rest for names and blanks.</summary>
    private const int MaxGrowth = 2;

    private long _held;                                        // bytes currently accounted for

    /// <summary>The memory that is already reserved for the body; null if there is none.</summary>
    public Upload? Upload { get; init; }

    /// <summary>Reads the next message, with its prefix; null at the end of a stream of them.</summary>
    public async ValueTask<byte[]?> NextAsync(CancellationToken cancel)
    {
        Hold(0);
        var frame = await ReadAsync(cancel).ConfigureAwait(false);
        frame ??= isStream ? null : new byte[MessagePrefix.Bytes];
        Hold(frame?.Length ?? 0);
        return frame;
    }

    /// <inheritdoc/>
    public void Dispose() => Hold(0);

    private byte[] Frame(ReadOnlySequence<byte> json)
    {
        var message = JsonMessageReader.Read(json.IsSingleSegment ? json.FirstSpan : json.ToArray(), type, limits.Messages);
        var frame = new byte[MessagePrefix.Bytes + message.CalculateSize()];
        BinaryPrimitives.WriteInt32BigEndian(frame.AsSpan(1), frame.Length - MessagePrefix.Bytes);
        message.WriteTo(frame.AsSpan(MessagePrefix.Bytes));
        return frame;
    }

    private void Hold(long bytes)
    {
        var reserved = Upload is { Node: not null } ? Upload.Bytes : 0;
        var uncovered = Math.Max(0, bytes - reserved);
        memory.Hold(uncovered - _held, HeldFor.Request);
        _held = uncovered;
    }

    /// <summary>The next object as a message with its prefix; null at the end of the body.</summary>
    private async ValueTask<byte[]?> ReadAsync(CancellationToken cancel)
    {
        var scanner = new JsonValueScanner();
        var scanned = 0L;
        while (true)
        {
            var read = await body.ReadAsync(cancel).ConfigureAwait(false);
            var (taken, seen) = (read.Buffer.Start, read.Buffer.End);
            try
            {
                var rest = scanned == 0 ? WithoutBlanks(read.Buffer) : read.Buffer;
                taken = rest.Start;
                if (TryFindEnd(rest.Slice(scanned), ref scanner, out var end))
                {
                    var json = rest.Slice(0, scanned + end);
                    taken = seen = json.End;
                    return MessageDecoder.Decode(json, Frame);
                }

                scanned = rest.Length;
                if (scanned > (long)limits.MessageBytes * MaxGrowth)
                {
                    throw new RpcException(
                        new Status(
                            StatusCode.ResourceExhausted, $"grpc: received message larger than max ({scanned} bytes of JSON vs. {limits.MessageBytes})"));
                }

                Hold(scanned);
                if (memory.IsBehind)
                {
                    throw new RpcException(new Status(StatusCode.ResourceExhausted, "not enough memory to receive the rest of a large request"));
                }

                if (read.IsCompleted)
                {
                    return scanned == 0 ? null : throw JsonMessageReader.Invalid("proto: syntax error: unexpected end of JSON");
                }
            }
            finally
            {
                body.AdvanceTo(taken, seen);                   // also after an error, because the web server drains the rest of the body
            }
        }
    }

    private static bool TryFindEnd(in ReadOnlySequence<byte> bytes, ref JsonValueScanner scanner, out long end)
    {
        end = 0;
        foreach (var piece in bytes)
        {
            var isFound = scanner.TryFindEnd(piece.Span, out var inPiece);
            end += inPiece;
            if (isFound)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Skips the blanks between objects.</summary>
    private static ReadOnlySequence<byte> WithoutBlanks(ReadOnlySequence<byte> bytes)
    {
        var reader = new SequenceReader<byte>(bytes);
        reader.AdvancePastAny(" \t\r\n"u8);
        return !reader.TryPeek(out var first) || first == (byte)'{'
            ? reader.UnreadSequence
            : throw JsonMessageReader.Invalid($"proto: syntax error: unexpected token {(char)first}, a JSON object was expected");
    }
}
