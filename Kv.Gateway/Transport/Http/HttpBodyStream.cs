namespace Kv.Gateway.Http;

/// <summary>The bodies of a request and its response as one stream, in the form that ASP.NET's handlers read and write.</summary>
/// <remarks>What was read the client may send again; what the client does not read holds up who writes.</remarks>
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
    public override ValueTask WriteAsync(ReadOnlyMemory<byte> buffer, CancellationToken cancellationToken = default) => new(write(buffer).WaitAsync(cancellationToken));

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
