namespace Kv.Gateway.Http;

/// <summary>A stream that reads a request's body and writes its response's body, as ASP.NET Core handlers expect.</summary>
/// <remarks>Reading opens the client's flow-control window. Writing waits while the client does not read.</remarks>
/// <param name="read">Reads from the request's body.</param>
/// <param name="write">Sends a part of the response.</param>
internal sealed class HttpBodyStream(Func<Memory<byte>, CancellationToken, ValueTask<int>> read, Func<ReadOnlyMemory<byte>, Task> write) : SequentialStream
{
    /// <inheritdoc/>
    public override bool CanRead => true;

    /// <inheritdoc/>
    public override bool CanWrite => true;

    /// <inheritdoc/>
    public override ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default) => read(buffer, cancellationToken);

    /// <inheritdoc/>
    public override Task<int> ReadAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        read(buffer.AsMemory(offset, count), cancellationToken).AsTask();

    /// <inheritdoc/>
    public override int Read(byte[] buffer, int offset, int count) => throw new NotSupportedException("Bodies are read without blocking.");

    /// <inheritdoc/>
    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) =>
        new(write(buffer).WaitAsync(cancellationToken));

    /// <inheritdoc/>
    public override Task WriteAsync(byte[] buffer, int offset, int count, CancellationToken cancellationToken) =>
        write(buffer.AsMemory(offset, count)).WaitAsync(cancellationToken);

    /// <inheritdoc/>
    public override void Write(byte[] buffer, int offset, int count) => throw new NotSupportedException("Bodies are written without blocking.");

    /// <inheritdoc/>
    public override Task FlushAsync(CancellationToken cancellationToken) => write(ReadOnlyMemory<byte>.Empty).WaitAsync(cancellationToken);

    /// <inheritdoc/>
    public override void Flush()
    {
    }
}
