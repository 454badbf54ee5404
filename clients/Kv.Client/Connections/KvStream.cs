using Google.Protobuf;
using Grpc.Core;

namespace Kv.Client.Connections;

/// <summary>A stream of responses from one member. Disposing ends it.</summary>
internal sealed class KvStream<TResponse> : IDisposable
    where TResponse : class, IMessage<TResponse>
{
    private readonly MessageParser<TResponse> _parser;
    private readonly TaskCompletionSource _requestEnds = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly CancellationTokenSource _end;
    private readonly CancellationToken _cancelled;
    private readonly Task<GrpcResponse> _response;
    private MemberMonitor.Waiter? _waiter;

    /// <summary>Sends the request without waiting; the first read shows whether that worked.</summary>
    /// <param name="parser">Reads responses.</param>
    /// <param name="send">Sends the request, and keeps it open until the given task completes.</param>
    /// <param name="timeout">The stream's maximum lifetime; null for no limit.</param>
    /// <param name="closed">Cancelled when the client is disposed.</param>
    /// <param name="cancellationToken">Ends the stream.</param>
    public KvStream(
        MessageParser<TResponse> parser, Func<Task, CancellationToken, Task<GrpcResponse>> send, TimeSpan? timeout,
        CancellationToken closed, CancellationToken cancellationToken)
    {
        (_parser, _cancelled) = (parser, cancellationToken);
        _end = CancellationTokenSource.CreateLinkedTokenSource(closed, cancellationToken);
        _end.CancelAfter(timeout ?? Timeout.InfiniteTimeSpan);
        _response = send(_requestEnds.Task, _end.Token);
    }

    /// <summary>The connection that opened it.</summary>
    public required KvConnection Connection { get; init; }

    /// <summary>Index of the member's endpoint.</summary>
    public required int Endpoint { get; init; }

    /// <summary>The time at which it was opened.</summary>
    public required long Opened { get; init; }

    /// <summary>The token it was opened with.</summary>
    public required Metadata? Token { get; init; }

    /// <summary>Whether the monitor ended the stream. It has then already chosen the next endpoint.</summary>
    public bool IsReleased => _waiter is { Released.IsCompleted: true };

    /// <summary>Ends the stream when the client leaves its member.</summary>
    public void EndWith(MemberMonitor.Waiter waiter)
    {
        _waiter = waiter;
        waiter.Released.ContinueWith(_ => End(dispose: false), CancellationToken.None, TaskContinuationOptions.None, TaskScheduler.Default);
    }

    /// <summary>Tells the server that no further request comes, so that it ends the stream after its answer.</summary>
    public void CompleteRequest() => _requestEnds.TrySetResult();

    /// <summary>Waits for the next response; null when the server ended the stream normally.</summary>
    /// <exception cref="RpcException">The stream ended with an error.</exception>
    public async ValueTask<TResponse?> ReadAsync()
    {
        try
        {
            var response = await _response.ConfigureAwait(false);
            return await response.ReadAsync(_parser, _end.Token).ConfigureAwait(false);
        }
        catch (Exception failure) when (CallFailures.Translate(failure, _cancelled) is { } translated)
        {
            throw IsReleased ? new RpcException(new Status(StatusCode.Unavailable, await _waiter!.Released.ConfigureAwait(false))) : translated;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _waiter?.Dispose();
        End(dispose: true);
        _requestEnds.TrySetResult();
        _response.ContinueWith(
            static response =>
            {
                if (response.IsCompletedSuccessfully)
                {
                    response.Result.Dispose();
                }
                else
                {
                    _ = response.Exception;                      // the stream's reader has already seen it
                }
            },
            CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
    }

    private void End(bool dispose)
    {
        lock (_requestEnds)
        {
            if (!_end.IsCancellationRequested)
            {
                _end.Cancel();
            }

            if (dispose)
            {
                _end.Dispose();
            }
        }
    }
}
