using Kv.Persistence.GarbageCollection;

namespace Kv.Actors.Remoting;

/// <summary>Writes a queue to one stream, a block at a time, with checksums if it is a <see cref="ChecksummedStream"/>.</summary>
/// <remarks>
/// <see cref="Flush"/> writes on the caller's thread as long as the network accepts data, so no other thread has to be woken. Messages queued during a write
/// are sent with the next write. A stream that fails is closed, which its reader detects.
/// </remarks>
/// <param name="stream">The stream; this must be its only writer.</param>
/// <param name="queue">The messages to write.</param>
/// <param name="gate">The lock that guards the queue; the caller uses it too.</param>
/// <param name="drained">Called when everything is written.</param>
internal sealed class PeerStreamWriter(Stream stream, PeerSendQueue queue, Lock gate, Action? drained = null)
{
    private bool _isWriting;
    private bool _isOver;
    private uint _previousCrc;

    /// <summary>Whether a write is in progress.</summary>
    public bool IsWriting
    {
        get
        {
            lock (gate)
            {
                return _isWriting;
            }
        }
    }

    /// <summary>Writes the queued messages. If a write is in progress, it picks them up.</summary>
    public void Flush()
    {
        lock (gate)
        {
            if (_isWriting || _isOver || queue.Bytes == 0)
            {
                return;
            }

            _isWriting = true;
        }

        _ = WriteAsync();
    }

    /// <summary>Stops writing and leaves the queue to the next stream.</summary>
    public void End()
    {
        lock (gate)
        {
            _isOver = true;
        }
    }

    /// <summary>Whether an exception only means that the connection has ended.</summary>
    public static bool IsEnd(Exception exception) =>
        exception is IOException or ObjectDisposedException or OperationCanceledException or InvalidOperationException;

    private async Task WriteAsync()
    {
        try
        {
            while (TryTake(out var bytes))
            {
                try
                {
                    var frames = FinishFrames(bytes);
                    await stream.WriteAsync(frames).ConfigureAwait(false);
                }
                finally
                {
                    Pool.Return(bytes.Array!);
                }
            }

            drained?.Invoke();
        }
        catch (Exception ended) when (IsEnd(ended))
        {
            await stream.DisposeAsync().ConfigureAwait(false);
        }
    }

    /// <summary>Brings a block into the stream's format, in place.</summary>
    private Memory<byte> FinishFrames(Memory<byte> block)
    {
        if (stream is not ChecksummedStream)
        {
            var length = ChecksummedFrame.Strip(block.Span);
            return block[..length];
        }

        _previousCrc = ChecksummedFrame.Seal(block.Span, _previousCrc);
        return block;
    }

    private bool TryTake(out ArraySegment<byte> bytes)
    {
        lock (gate)
        {
            bytes = default;
            return _isWriting = !_isOver && queue.TryTake(out bytes);
        }
    }
}
