using System.Buffers;
using System.Buffers.Binary;

namespace Kv.Gateway.Http2;

/// <content>The frames that a client may send, and what each of them does (RFC 9113, section 6).</content>
internal sealed partial class Http2Connection
{
    private const int PriorityBytes = 5;

    private bool TryProcessFrame(ref ReadOnlySequence<byte> buffer)
    {
        if (!FrameHead.TryRead(buffer, out var head))
        {
            return false;
        }

        if (head.Length > FrameHead.MaxPayload)
        {
            throw new Http2ConnectionException(Http2Error.FrameSize, "frame too large");
        }

        if (buffer.Length < FrameHead.Bytes + head.Length)
        {
            return false;
        }

        if (!_hasSettings && head.Type != FrameType.Settings)
        {
            throw new Http2ConnectionException(Http2Error.Protocol, "the first frame is not SETTINGS");
        }

        if (_block.Stream != 0 && (head.Type != FrameType.Continuation || head.Stream != _block.Stream))
        {
            throw new Http2ConnectionException(Http2Error.Protocol, "a frame within a header block");
        }

        var payload = buffer.Slice(FrameHead.Bytes, head.Length);
        buffer = buffer.Slice(payload.End);
        _frameBytes += FrameHead.Bytes + head.Length;
        switch (head.Type)
        {
            case FrameType.Data:
                ProcessData(head, payload);
                break;
            case FrameType.Headers:
                ProcessHeaders(head, SpanOf(payload));
                break;
            case FrameType.Continuation when _block.Stream != 0:
                ProcessBlock(head, SpanOf(payload));
                break;
            case FrameType.Reset:
                Expect(head.Length == 4, Http2Error.FrameSize);
                Expect(HasBegun(head.Stream), Http2Error.Protocol);
                Output.Close(head.Stream)?.Abort();
                break;
            case FrameType.Settings:
                ProcessSettings(head, SpanOf(payload));
                break;
            case FrameType.Ping:
                ProcessPing(head, SpanOf(payload));
                break;
            case FrameType.WindowUpdate:
                ProcessWindowUpdate(head, SpanOf(payload));
                break;
            case FrameType.Continuation or FrameType.PushPromise:
                throw new Http2ConnectionException(Http2Error.Protocol, $"an unexpected frame of type {(int)head.Type}");
            case FrameType.Priority:
                ProcessPriority(head, SpanOf(payload));
                break;
            case FrameType.GoAway:                             // only announces that no more requests will come
                Expect(head.Stream == 0, Http2Error.Protocol);
                Expect(head.Length >= 8, Http2Error.FrameSize);
                break;
            default:
                break;                                         // unknown types are to be ignored
        }

        return true;
    }

    private static ReadOnlySpan<byte> SpanOf(in ReadOnlySequence<byte> payload) => payload.IsSingleSegment ? payload.FirstSpan : payload.ToArray();

    private static void Expect(bool isSo, Http2Error otherwise) => Http2ConnectionException.ThrowUnless(isSo, otherwise);

    private static int DependencyIn(ReadOnlySpan<byte> priority) => BinaryPrimitives.ReadInt32BigEndian(priority) & int.MaxValue;

    /// <summary>Whether a stream is open or closed, and not idle. Even ids belong to the server, which begins no stream.</summary>
    private bool HasBegun(int stream) => stream % 2 == 1 && stream <= _lastStream;

    /// <summary>Validates a priority. It has no effect, because priorities are deprecated.</summary>
    private void ProcessPriority(in FrameHead head, ReadOnlySpan<byte> payload)
    {
        Expect(head.Stream != 0, Http2Error.Protocol);
        if (head.Length == PriorityBytes && DependencyIn(payload) != head.Stream)
        {
            return;
        }

        var error = head.Length == PriorityBytes ? Http2Error.Protocol : Http2Error.FrameSize;
        Expect(HasBegun(head.Stream), error);                  // a stream that is idle cannot be reset
        if (Output.Find(head.Stream) is { } stream)
        {
            ResetStream(stream, error);
        }
    }

    private void ProcessData(in FrameHead head, ReadOnlySequence<byte> payload)
    {
        Expect(HasBegun(head.Stream), Http2Error.Protocol);
        if (!_receiveWindow.TryReceive(head.Length))
        {
            throw new Http2ConnectionException(Http2Error.FlowControl, "more data than the window allows");
        }

        if ((head.Flags & FrameFlags.Padded) != 0)
        {
            Expect(head.Length > 0 && payload.FirstSpan[0] < head.Length, Http2Error.Protocol);
            payload = payload.Slice(1, head.Length - 1 - payload.FirstSpan[0]);
        }

        var stream = Output.Find(head.Stream);
        if (stream is null || stream.IsInputOver)
        {
            Consume(head.Length);
            if (stream is not null)
            {
                ResetStream(stream, Http2Error.StreamClosed);
            }
            else if (!Output.WasReset(head.Stream))
            {
                Output.SendReset(head.Stream, Http2Error.StreamClosed);
            }

            return;
        }

        if (!stream.ReceiveWindow.TryReceive(head.Length))
        {
            throw new Http2ConnectionException(Http2Error.FlowControl, "more data than the stream's window allows");
        }

        var isLast = (head.Flags & FrameFlags.EndStream) != 0;
        stream.AwaitedBytes -= payload.Length;
        if (stream.AwaitedBytes < 0 || (isLast && stream.AwaitedBytes > 0))
        {
            Consume(head.Length);
            ResetStream(stream, Http2Error.Protocol);
            return;
        }

        stream.IsInputOver = isLast;
        if (head.Length > payload.Length)
        {
            Consume(stream, head.Length - (int)payload.Length);
        }

        Receive(stream, payload, isLast);
    }

    /// <summary>Passes data to a request. If that throws, only this stream is reset.</summary>
    private void Receive(Http2Stream stream, in ReadOnlySequence<byte> data, bool isLast)
    {
        try
        {
            stream.Receive(data, isLast);
        }
        catch (Exception failure)
        {
            _application.Failed(failure);
            ResetStream(stream, Http2Error.Internal);
        }
    }

    /// <summary>Ends one request with a stream error.</summary>
    private void ResetStream(Http2Stream stream, Http2Error error)
    {
        Output.SendReset(stream, error);
        stream.Abort();
    }

    private void ProcessHeaders(in FrameHead head, ReadOnlySpan<byte> payload)
    {
        Expect(head.Stream % 2 == 1, Http2Error.Protocol);
        var isPadded = (head.Flags & FrameFlags.Padded) != 0;
        var hasPriority = (head.Flags & FrameFlags.Priority) != 0;
        var priorityAt = isPadded ? 1 : 0;
        var before = hasPriority ? priorityAt + PriorityBytes : priorityAt;
        Expect(payload.Length >= before, Http2Error.FrameSize);
        var behind = isPadded ? payload[0] : 0;
        Expect(before + behind <= payload.Length, Http2Error.Protocol);
        _block.Begin(head.Stream, endsStream: (head.Flags & FrameFlags.EndStream) != 0, isRequest: head.Stream > _lastStream);
        _block.DependsOnItself = hasPriority && DependencyIn(payload[priorityAt..]) == head.Stream;
        ProcessBlock(head, payload[before..^behind]);
    }

    /// <summary>Reads a part of a header block, and begins the request when it is whole.</summary>
    private void ProcessBlock(in FrameHead head, ReadOnlySpan<byte> part)
    {
        if (!_block.Read(part, isLast: (head.Flags & FrameFlags.EndHeaders) != 0))
        {
            return;
        }

        if (_block.IsRequest)
        {
            BeginRequest(head.Stream);
        }
        else
        {
            ProcessTrailers(head.Stream);
        }
    }

    private void BeginRequest(int id)
    {
        _lastStream = id;
        _begun++;
        var head = _block.Head;
        head.Finish(_block.EndsStream);
        Http2Stream? stream = null;
        if (_block.DependsOnItself)
        {
            Output.SendReset(id, Http2Error.Protocol);
        }
        else if (Output.IsFull(_limits.MaxStreams))
        {
            Output.SendReset(id, Http2Error.RefusedStream);
        }
        else if ((head.HeldBytes > 0 || Output.Requests >= MaxRequestsBehind) && !Memory.HasRoomFor(head.HeldBytes))
        {
            Memory.ReportRefusal();
            Output.SendReset(id, Http2Error.EnhanceYourCalm);  // RESOURCE_EXHAUSTED to gRPC clients
        }
        else
        {
            stream = _application.Begin(head, this, id);
        }

        head.Clear();
        if (stream is not null && _block.EndsStream)
        {
            Receive(stream, ReadOnlySequence<byte>.Empty, isLast: true);
        }
    }

    /// <summary>Handles trailers, which no gRPC client sends, and unexpected HEADERS frames on an earlier stream.</summary>
    private void ProcessTrailers(int id)
    {
        var stream = Output.Find(id);
        if (stream is null)
        {
            // If the client has skipped no stream id, this stream was open once. Otherwise it may be one that was skipped.
            Expect(Output.WasReset(id), _lastStream == (2 * _begun) - 1 ? Http2Error.StreamClosed : Http2Error.Protocol);
        }
        else if (stream.IsInputOver)
        {
            ResetStream(stream, Http2Error.StreamClosed);
        }
        else if (!_block.EndsStream || !_block.AreTrailersValid || _block.DependsOnItself || stream.AwaitedBytes > 0)
        {
            ResetStream(stream, Http2Error.Protocol);
        }
        else
        {
            stream.IsInputOver = true;
            Receive(stream, ReadOnlySequence<byte>.Empty, isLast: true);
        }
    }

    private void ProcessSettings(in FrameHead head, ReadOnlySpan<byte> payload)
    {
        Expect(head.Stream == 0, Http2Error.Protocol);
        _hasSettings = true;
        if ((head.Flags & FrameFlags.Ack) != 0)
        {
            Expect(head.Length == 0, Http2Error.FrameSize);
            return;
        }

        Expect(Output.TryAdopt(ClientSettings.Read(payload)), Http2Error.FlowControl);
    }

    private void ProcessPing(in FrameHead head, ReadOnlySpan<byte> payload)
    {
        Expect(head.Stream == 0, Http2Error.Protocol);
        Expect(head.Length == 8, Http2Error.FrameSize);
        if ((head.Flags & FrameFlags.Ack) != 0)
        {
            _delay.Acknowledged(payload);
        }
        else if (_pings.IsTooMany(_clock.GetElapsedTime(_started), hasCalls: Output.Requests > 0, hasSent: Output.AnswerPing(payload)))
        {
            throw new Http2ConnectionException(Http2Error.EnhanceYourCalm, "too_many_pings");
        }
    }

    private void ProcessWindowUpdate(in FrameHead head, ReadOnlySpan<byte> payload)
    {
        Expect(head.Length == 4, Http2Error.FrameSize);
        Expect(head.Stream == 0 || HasBegun(head.Stream), Http2Error.Protocol);
        var bytes = BinaryPrimitives.ReadInt32BigEndian(payload) & int.MaxValue;
        if (bytes > 0 && Output.TryEnlargeWindow(head.Stream, bytes))
        {
            return;
        }

        var error = bytes > 0 ? Http2Error.FlowControl : Http2Error.Protocol;
        Expect(head.Stream != 0, error);
        if (Output.Find(head.Stream) is { } stream)
        {
            ResetStream(stream, error);
        }
    }
}
