namespace Kv.Actors.Remoting;

/// <summary>Marks a stream whose two ends have agreed on <see cref="ChecksummedFrame"/>s. Any other stream carries <see cref="PeerFrame"/>s.</summary>
/// <remarks>It passes all bytes through. <see cref="PeerStreamWriter"/> and <see cref="PeerFrameReader"/> compute the checksums in their own buffers.</remarks>
/// <param name="inner">The connection; disposed of with this stream.</param>
/// <param name="reportMismatch">Logs and counts a mismatch, given its description.</param>
internal sealed class ChecksummedStream(Stream inner, Action<string> reportMismatch) : Stream
{
    /// <inheritdoc/>
    public override bool CanRead => inner.CanRead;

    /// <inheritdoc/>
    public override bool CanWrite => inner.CanWrite;

    /// <inheritdoc/>
    public override bool CanSeek => false;

    /// <inheritdoc/>
    public override long Length => throw new NotSupportedException();

    /// <inheritdoc/>
    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    /// <summary>Reports that a part of a frame is damaged.</summary>
    /// <returns>The exception that ends the stream.</returns>
    public IOException Mismatch(string part)
    {
        var error = $"{part} does not match its checksum";
        reportMismatch(error);
        return new IOException(error);
    }

    /// <summary>Marks a stream that wraps this one.</summary>
    public ChecksummedStream Mark(Stream wrapper) => new(wrapper, reportMismatch);

    /// <inheritdoc/>
    public override int Read(byte[] buffer, int offset, int count) => inner.Read(buffer, offset, count);

    /// <inheritdoc/>
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) => inner.ReadAsync(buffer, cancellationToken);

    /// <inheritdoc/>
    public override void Write(byte[] buffer, int offset, int count) => inner.Write(buffer, offset, count);

    /// <inheritdoc/>
    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        inner.WriteAsync(buffer, cancellationToken);

    /// <inheritdoc/>
    public override void Flush() => inner.Flush();

    /// <inheritdoc/>
    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    /// <inheritdoc/>
    public override void SetLength(long value) => throw new NotSupportedException();

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        if (disposing)
        {
            inner.Dispose();
        }

        base.Dispose(disposing);
    }
}
