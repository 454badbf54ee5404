namespace Kv.Client.Testing.Faults;

/// <summary>A connection over a link of the <see cref="TestNetwork"/>. Data, errors and the end of the stream wait while the link is blocked.</summary>
/// <remarks>It wraps the end that has opened the connection, and controls both directions from there.</remarks>
internal sealed class LinkStream : Stream
{
    private readonly Stream _inner;
    private readonly TestNetwork _network;
    private readonly int _from;
    private readonly int _to;
    private readonly CancellationTokenSource _closed = new();

    /// <summary>Takes over a connection from the node <paramref name="from"/> to <paramref name="to"/>.</summary>
    public LinkStream(Stream inner, TestNetwork network, int from, int to)
    {
        (_inner, _network, _from, _to) = (inner, network, from, to);
        _ = CloseInnerAsync();
    }

    /// <inheritdoc/>
    public override bool CanRead => true;

    /// <inheritdoc/>
    public override bool CanWrite => true;

    /// <inheritdoc/>
    public override bool CanSeek => false;

    /// <inheritdoc/>
    public override long Length => throw new NotSupportedException();

    /// <inheritdoc/>
    public override long Position { get => throw new NotSupportedException(); set => throw new NotSupportedException(); }

    /// <inheritdoc/>
    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _closed.Token);
        try
        {
            return await _inner.ReadAsync(buffer, either.Token).ConfigureAwait(false);
        }
        finally
        {
            await _network.PassAsync(_from, _to, either.Token).ConfigureAwait(false);
        }
    }

    /// <inheritdoc/>
    public override async ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _closed.Token);
        await _network.PassAsync(_from, _to, either.Token).ConfigureAwait(false);
        await _inner.WriteAsync(buffer, either.Token).ConfigureAwait(false);
    }

    /// <inheritdoc/>
    public override Task FlushAsync(CancellationToken cancellationToken) => _inner.FlushAsync(cancellationToken);

    /// <inheritdoc/>
    public override void Flush() => _inner.Flush();

    /// <inheritdoc/>
    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException("The stream is asynchronous.");

    /// <inheritdoc/>
    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException("The stream is asynchronous.");

    /// <inheritdoc/>
    public override long Seek(long offset, SeekOrigin origin) => throw new NotSupportedException();

    /// <inheritdoc/>
    public override void SetLength(long value) => throw new NotSupportedException();

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
        _closed.Cancel();
        base.Dispose(disposing);
    }

    /// <summary>Closes the connection once this end is closed or either end is killed, and the link lets the other end notice it.</summary>
    private async Task CloseInnerAsync()
    {
        await _network.BrokenAsync(_from, _to, _closed.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _network.UnblockedAsync(_from, _to, CancellationToken.None).ConfigureAwait(false);
        await _inner.DisposeAsync().ConfigureAwait(false);
    }
}
