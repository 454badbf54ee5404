using System.IO.Pipelines;
using Kv.Gateway.Http2;

namespace Kv.Gateway.AspNetCore;

/// <summary>Adds the pings of an <see cref="InputDelay"/> to the frames that Kestrel sends. Kestrel ignores their acknowledgements.</summary>
/// <remarks>A ping is added when Kestrel flushes, which it does only after a whole frame, and never inside a header block.</remarks>
internal sealed class PingingOutput(PipeWriter output, InputDelay delay) : PipeWriter
{
    private const int PingBytes = FrameHead.Bytes + InputDelay.PayloadBytes;

    /// <inheritdoc/>
    public override bool CanGetUnflushedBytes => output.CanGetUnflushedBytes;

    /// <inheritdoc/>
    public override long UnflushedBytes => output.UnflushedBytes;

    /// <inheritdoc/>
    public override ValueTask<FlushResult> FlushAsync(CancellationToken cancellationToken = default)
    {
        if (delay.IsPingDue)
        {
            var frame = output.GetSpan(PingBytes);
            new FrameHead(InputDelay.PayloadBytes, FrameType.Ping, FrameFlags.None, Stream: 0).Write(frame);
            output.Advance(delay.TryBeginPing(frame[FrameHead.Bytes..]) ? PingBytes : 0);
        }

        return output.FlushAsync(cancellationToken);
    }

    /// <inheritdoc/>
    public override Memory<byte> GetMemory(int sizeHint = 0) => output.GetMemory(sizeHint);

    /// <inheritdoc/>
    public override Span<byte> GetSpan(int sizeHint = 0) => output.GetSpan(sizeHint);

    /// <inheritdoc/>
    public override void Advance(int bytes) => output.Advance(bytes);

    /// <inheritdoc/>
    public override void CancelPendingFlush() => output.CancelPendingFlush();

    /// <inheritdoc/>
    public override void Complete(Exception? exception = null) => output.Complete(exception);

    /// <inheritdoc/>
    public override ValueTask CompleteAsync(Exception? exception = null) => output.CompleteAsync(exception);
}
