using System.Buffers;
using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Kv.Gateway.Http2;

namespace Kv.Gateway.AspNetCore;

/// <summary>Hands an HTTP/2 connection's input to Kestrel unchanged, a few requests at a time, and finds the acknowledgements of pings in it.</summary>
/// <remarks>
/// Kestrel begins all requests in its input before it runs one, and reuses only a hundred streams. Behind a backlog it would allocate thousands that survive a
/// garbage collection, and a refusal would cost as much as an answer.
/// </remarks>
internal sealed class PacedInput(PipeReader input, InputDelay delay) : PipeReader
{
    public const int TurnRequests = 32;

    private readonly byte[] _frameStart = new byte[FrameHead.Bytes + InputDelay.PayloadBytes];
    private ReadOnlySequence<byte> _handed;
    private long _scannedBytes;                                // handed over, and not consumed yet
    private long _consumedBytes;
    private long _skippedBytes = Http2Connection.Preface.Length;
    private int _startBytes;
    private int _requests;

    /// <inheritdoc/>
    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        if (_requests >= TurnRequests)
        {
            _requests = 0;
            await Task.Yield();                                // behind the requests that Kestrel has queued
        }

        var reading = input.ReadAsync(cancellationToken);
        delay.Check(_consumedBytes, hasBufferedInput: reading.IsCompleted);
        var read = await reading.ConfigureAwait(false);
        return Limit(read);
    }

    /// <inheritdoc/>
    public override bool TryRead(out ReadResult result)
    {
        var hasRead = input.TryRead(out var read);
        result = hasRead ? Limit(read) : default;
        return hasRead;
    }

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed) => AdvanceTo(consumed, consumed);

    /// <inheritdoc/>
    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined)
    {
        _scannedBytes = _handed.Slice(consumed).Length;
        _consumedBytes = _handed.Length - _scannedBytes;
        _handed = default;
        input.AdvanceTo(consumed, examined);
    }

    /// <inheritdoc/>
    public override void CancelPendingRead() => input.CancelPendingRead();

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null) => input.Complete(exception);

    private ReadResult Limit(in ReadResult read)
    {
        var unscanned = new SequenceReader<byte>(read.Buffer.Slice(_scannedBytes));
        while (!unscanned.End && _requests < TurnRequests)
        {
            Scan(ref unscanned);
        }

        _handed = read.Buffer.Slice(0, _scannedBytes + unscanned.Consumed);
        return new ReadResult(_handed, read.IsCanceled, read.IsCompleted && unscanned.End);
    }

    /// <summary>Passes the next part of a frame. Kestrel validates the frames.</summary>
    private void Scan(ref SequenceReader<byte> unscanned)
    {
        if (_skippedBytes > 0)
        {
            var skipped = Math.Min(_skippedBytes, unscanned.Remaining);
            unscanned.Advance(skipped);
            _skippedBytes -= skipped;
            return;
        }

        var wanted = _startBytes < FrameHead.Bytes ? FrameHead.Bytes : _frameStart.Length;
        var part = _frameStart.AsSpan(_startBytes, (int)Math.Min(wanted - _startBytes, unscanned.Remaining));
        unscanned.TryCopyTo(part);
        unscanned.Advance(part.Length);
        _startBytes += part.Length;
        if (_startBytes == _frameStart.Length)
        {
            delay.Acknowledged(_frameStart.AsSpan(FrameHead.Bytes));
            _startBytes = 0;
        }
        else if (_startBytes == FrameHead.Bytes && FrameHead.TryRead(new ReadOnlySequence<byte>(_frameStart), out var head) && !IsAcknowledgement(head))
        {
            _requests += head.Type == FrameType.Headers ? 1 : 0;
            _skippedBytes = head.Length;
            _startBytes = 0;
        }
    }

    private static bool IsAcknowledgement(in FrameHead head) => head is { Type: FrameType.Ping, Flags: FrameFlags.Ack, Length: InputDelay.PayloadBytes };
}
