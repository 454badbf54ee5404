using System.IO.Pipelines;

namespace Kv.Gateway.Http2;

/// <summary>The sending half of a connection: ready frames, data that waits for its flow-control window, and the scheduling of flushes.</summary>
/// <remarks>
/// It owns the connection's lock. Every thread sends through this class, and the lock also guards the sending fields of <see cref="Http2Stream"/>. The lock is
/// held only for as long as it takes to copy a frame. Short data that fits the windows is framed at once. Other data is queued on its stream, and streams send
/// one frame each in turn, so an event does not wait behind a response of megabytes.
/// <code>
///  _frames       HEADERS 5 | DATA 5 | HEADERS 5 end | PING ack      sent first, unchanged
///  _sendQueue    stream 7 (3 MB wait), stream 9 (40 kB wait)        one frame each in turn, as far as the windows allow
/// </code>
/// </remarks>
/// <param name="memory">Accounts for the queued data.</param>
/// <param name="failed">Closes the connection after a flush has failed.</param>
internal sealed partial class Http2Output(PipeWriter output, ClientMemory memory, Http2ConnectionLimits limits, Action<Exception> failed)
{
    /// <summary>With this many bytes of ready frames, the client or its network is slow, and further data is queued on its stream.</summary>
    private const int ReadyHighWaterBytes = 64 * 1024;

    /// <summary>Queued bytes of one stream up to which its service may keep writing.</summary>
    private const int WaitingHighWaterBytes = 64 * 1024;

    private readonly Lock _gate = new();
    private readonly FrameWriter _frames = new();
    private readonly LinkedList<Http2Stream> _sendQueue = [];
    private readonly List<TaskCompletionSource> _drained = [];
    private bool _hasSent;                                     // headers or data, since the last ping
    private bool _isDisconnected;                              // nothing can be sent any more

    /// <summary>Streams that have data to send.</summary>
    internal int WaitingStreams => _sendQueue.Count;

    /// <summary>Bytes of frames that are ready.</summary>
    public int ReadyBytes => _frames.Length;                   // reading it without the lock is exact enough for a limit

    /// <summary>Id of the thread that is processing the connection's input and will flush afterwards; 0 while the reader waits.</summary>
    public int ReadingThread { get; set; }

    private BandwidthProbe Probe => field ??= new BandwidthProbe(_frames);

    /// <summary>Sends a whole response: headers, data, trailers.</summary>
    public void SendAll(Http2Stream stream, ReadOnlySpan<byte> headers, DataWriter data, ReadOnlyMemory<byte> trailers)
    {
        lock (_gate)
        {
            if (!stream.IsOutputOver && (headers.IsEmpty || TryWriteBlock(stream, headers, FrameFlags.None)))
            {
                WriteData(stream, data);
                WriteLast(stream, trailers);
            }
            else
            {
                data.Clear();
            }
        }

        FlushSoon();
    }

    /// <summary>Sends the headers of a response.</summary>
    public void SendHeaders(Http2Stream stream, ReadOnlySpan<byte> block)
    {
        lock (_gate)
        {
            if (!stream.IsOutputOver)
            {
                TryWriteBlock(stream, block, FrameFlags.None);
            }
        }
    }

    /// <summary>Sends data of a response, with the next flush.</summary>
    /// <returns>Completes when the client can take more; cancelled when the stream is closed.</returns>
    public Task SendData(Http2Stream stream, DataWriter data)
    {
        lock (_gate)
        {
            if (stream.IsOutputOver || memory.IsEvicted)
            {
                data.Clear();
                return Task.FromCanceled(new CancellationToken(canceled: true));
            }

            WriteData(stream, data);
            return stream.Waiting is not { Length: > WaitingHighWaterBytes }
                ? Task.CompletedTask
                : (stream.Drained ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously)).Task;
        }
    }

    /// <summary>Ends a response after its queued data.</summary>
    /// <param name="trailers">A header block; empty for none.</param>
    public void SendLast(Http2Stream stream, ReadOnlyMemory<byte> trailers)
    {
        lock (_gate)
        {
            if (!stream.IsOutputOver)
            {
                WriteLast(stream, trailers);
            }
        }

        FlushSoon();
    }

    /// <summary>Resets a stream and discards its queued data.</summary>
    public void SendReset(Http2Stream stream, Http2Error error)
    {
        lock (_gate)
        {
            if (!stream.IsOutputOver)
            {
                _frames.WriteReset(stream.Id, error);
                Remove(stream);
            }
        }

        FlushSoon();
    }

    /// <summary>Refuses a request that was never opened.</summary>
    public void SendReset(int stream, Http2Error error)
    {
        lock (_gate)
        {
            _frames.WriteReset(stream, error);
        }
    }

    /// <summary>Sends a headers-only response to a request that was never opened.</summary>
    /// <param name="stream">Number of its stream.</param>
    /// <param name="block">The headers.</param>
    /// <param name="isInputOver">The client has sent all of the request.</param>
    public void SendOnlyHeaders(int stream, ReadOnlySpan<byte> block, bool isInputOver)
    {
        lock (_gate)
        {
            if (!_frames.MayWrite(block))
            {
                _frames.WriteReset(stream, Http2Error.Internal);
                return;
            }

            _hasSent = true;
            _frames.WriteBlock(stream, block, FrameFlags.EndStream);
            if (!isInputOver)
            {
                _frames.WriteReset(stream, Http2Error.None);   // the rest of the request is not needed
            }
        }
    }

    /// <summary>Sends frames of the connection with the next flush.</summary>
    public void Send(Action<FrameWriter> write)
    {
        lock (_gate)
        {
            write(_frames);
        }
    }

    /// <summary>Sends WINDOW_UPDATE for a stream or, for id 0, for the connection.</summary>
    public void SendWindowUpdate(int stream, int bytes)
    {
        lock (_gate)
        {
            _frames.WriteWindowUpdate(stream, bytes);
        }

        FlushSoon();
    }

    /// <summary>Answers a ping.</summary>
    /// <param name="payload">The payload of the client's ping.</param>
    /// <returns>Whether headers or data were sent since the previous ping.</returns>
    public bool AnswerPing(ReadOnlySpan<byte> payload)
    {
        lock (_gate)
        {
            if (payload.SequenceEqual(BandwidthProbe.Payload))
            {
                Probe.Received();
            }
            else
            {
                _frames.Write(FrameType.Ping, FrameFlags.Ack, 0, payload);
            }

            var hasSent = _hasSent;
            _hasSent = false;
            return hasSent;
        }
    }

    /// <summary>Answers a delayed <see cref="BandwidthProbe"/> with the next flush; false if there is none.</summary>
    public bool AnswerProbe()
    {
        lock (_gate)
        {
            return Probe.Acknowledge();
        }
    }

    /// <summary>Drops the ready frames and all later frames, because the client has disconnected.</summary>
    public void Disconnect()
    {
        lock (_gate)
        {
            _isDisconnected = true;
            _frames.Close();
        }
    }

    private void Queue(Http2Stream stream) => stream.Turn ??= _sendQueue.AddLast(stream);

    private void EndTurn(Http2Stream stream)
    {
        if (stream.Turn is { } turn)
        {
            _sendQueue.Remove(turn);
            stream.Turn = null;
        }
    }

    /// <summary>Writes a header block. If it exceeds the client's limit, resets only this stream.</summary>
    private bool TryWriteBlock(Http2Stream stream, ReadOnlySpan<byte> block, FrameFlags flags)
    {
        if (!_frames.MayWrite(block))
        {
            _frames.WriteReset(stream.Id, Http2Error.Internal);
            Remove(stream);
            return false;
        }

        _hasSent = true;
        _frames.WriteBlock(stream.Id, block, flags);
        return true;
    }

    private void WriteData(Http2Stream stream, DataWriter data)
    {
        var bytes = data.Length;
        if (data.IsShort && bytes <= Math.Min(stream.SendWindow, _sendWindow) && stream.Waiting is not { Length: > 0 } && _frames.Length < ReadyHighWaterBytes)
        {
            _frames.Write(FrameType.Data, FrameFlags.None, stream.Id, data.Short);
            Probe.Sent(bytes);
            _hasSent = true;
            stream.SendWindow -= bytes;
            _sendWindow -= bytes;
            return;
        }

        data.MoveTo(stream.Waiting ??= new DataQueue(memory.All));
        Count(stream);
        if (memory.IsEvicted)
        {
            // Closing the connection needs the thread pool, where hundreds of further responses may be built first.
            Disconnect();
            stream.Waiting.Clear();
            Count(stream);
            return;
        }

        Queue(stream);
    }

    /// <summary>Updates the memory accounted for a stream's queued data.</summary>
    private void Count(Http2Stream stream)
    {
        var held = stream.Waiting is { Length: > 0 } waiting ? waiting.HeldBytes + ResponseMemory.StreamBytes : 0;
        if (held != stream.HeldBytes)
        {
            memory.Hold(held - stream.HeldBytes);
            stream.HeldBytes = held;
        }
    }

    /// <summary>Writes the end of a response, or defers it until the stream's queued data is sent.</summary>
    private void WriteLast(Http2Stream stream, ReadOnlyMemory<byte> trailers)
    {
        if (stream.Waiting is { Length: > 0 })
        {
            stream.LastBlock = trailers;
            return;
        }

        if (trailers.IsEmpty)
        {
            _frames.Write(FrameType.Data, FrameFlags.EndStream, stream.Id, []);
        }
        else if (!TryWriteBlock(stream, trailers.Span, FrameFlags.EndStream))
        {
            return;
        }

        if (!stream.IsInputOver)
        {
            _frames.WriteReset(stream.Id, Http2Error.None);    // the rest of the request is not needed
        }

        Remove(stream);
    }
}
