namespace Kv.Gateway.Common;

/// <summary>Base class of streams that cannot seek.</summary>
internal abstract class SequentialStream : Stream
{
    /// <inheritdoc/>
    public sealed override bool CanSeek => false;

    /// <inheritdoc/>
    public sealed override long Length => throw NoPositions();

    /// <inheritdoc/>
    public sealed override long Position
    {
        get => throw NoPositions();
        set => throw NoPositions();
    }

    /// <inheritdoc/>
    public sealed override long Seek(long offset, SeekOrigin origin) => throw NoPositions();

    /// <inheritdoc/>
    public sealed override void SetLength(long value) => throw NoPositions();

    private NotSupportedException NoPositions() => new($"{GetType().Name} has no positions: it is read or written from front to back.");
}
