using Grpc.Core;

namespace Kv.Gateway.AspNetCore;

/// <summary>The requests of a stream. As with <see cref="Http2.Calls.GrpcServer"/>, they end without an exception when the client cancels.</summary>
/// <param name="requests">The package's stream.</param>
/// <param name="gone">Cancelled when the client has disconnected or the deadline has passed.</param>
internal sealed class RequestStream<T>(IAsyncStreamReader<T> requests, CancellationToken gone) : IAsyncStreamReader<T>
{
    /// <inheritdoc/>
    public T Current => requests.Current;

    /// <inheritdoc/>
    public async Task<bool> MoveNext(CancellationToken cancellationToken)
    {
        try
        {
            return await requests.MoveNext(cancellationToken).ConfigureAwait(false);
        }
        catch (Exception ended) when (ended is OperationCanceledException or IOException && gone.IsCancellationRequested)
        {
            return false;
        }
    }
}

/// <summary>The responses of a stream. A write to a disconnected client is cancelled.</summary>
/// <param name="responses">The package's stream.</param>
/// <param name="gone">Cancelled when the client has disconnected or the deadline has passed.</param>
internal sealed class ResponseStream<T>(IServerStreamWriter<Outgoing<T>> responses, MessageSender sender, CancellationToken gone) : IServerStreamWriter<T>
{
    /// <inheritdoc/>
    public WriteOptions? WriteOptions
    {
        get => responses.WriteOptions;
        set => responses.WriteOptions = value;
    }

    /// <inheritdoc/>
    public Task WriteAsync(T message) => WriteAsync(message, CancellationToken.None);

    /// <inheritdoc/>
    public async Task WriteAsync(T message, CancellationToken cancellationToken)
    {
        try
        {
            await responses.WriteAsync(new Outgoing<T>(message, sender), cancellationToken).ConfigureAwait(false);
            await sender.SendLongAsync().WaitAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (Exception ended) when (ended is InvalidOperationException or IOException && gone.IsCancellationRequested)
        {
            throw new OperationCanceledException("The client has gone.", ended, gone);
        }
    }
}
