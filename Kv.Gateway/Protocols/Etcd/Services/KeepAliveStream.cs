using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Gateway.Services;

/// <summary>Runs the renewals of one stream at once, so that a lease that waits for the store does not make the others expire.</summary>
/// <remarks>
/// Responses keep the order of the requests, unless one has been ready for <see cref="OrderTimeout"/>: a client gives a lease up if it gets no response
/// within the TTL.
/// </remarks>
/// <param name="renew">Renews a lease. An exception ends the stream after the earlier responses.</param>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no handle, and renewals may outlive a failed stream.")]
internal sealed class KeepAliveStream(
    Func<long, ValueTask<LeaseKeepAliveResponse>> renew, IAsyncStreamWriter<LeaseKeepAliveResponse> responses, KeepAliveStream.ReadAhead readAhead,
    TimeProvider clock)
{
    public static readonly TimeSpan OrderTimeout = TimeSpan.FromMilliseconds(500);

    private readonly SemaphoreSlim _writer = new(1);
    private readonly List<Task> _answers = [];
    private readonly TaskCompletionSource _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile ExceptionDispatchInfo? _failure;

    /// <summary>Answers the requests until they end. No response is written after it has returned.</summary>
    /// <param name="reading">Ends the wait for a request. A failed renewal cancels it.</param>
    public async Task RunAsync(IAsyncStreamReader<LeaseKeepAliveRequest> requests, CancellationTokenSource reading)
    {
        try
        {
            while (_failure is null && await requests.MoveNext(reading.Token).ConfigureAwait(false))
            {
                var isAhead = await WaitForRoomAsync().ConfigureAwait(false);
                var previous = _answers.Count > 0 ? _answers[^1] : Task.CompletedTask;
                _answers.Add(AnswerAsync(requests.Current.ID, previous, isAhead, reading));
            }
        }
        finally
        {
            // After a failure the client must reconnect at once, to renew its other leases. So only a write in progress is awaited.
            await Task.WhenAny(Task.WhenAll(_answers), _failed.Task).ConfigureAwait(false);
            await _writer.WaitAsync().ConfigureAwait(false);
            _writer.Release();
            _failure?.Throw();
        }
    }

    /// <returns>Whether the next renewal runs beside others, and has taken a place of <see cref="ReadAhead"/>.</returns>
    private async ValueTask<bool> WaitForRoomAsync()
    {
        while (true)
        {
            _failure?.Throw();
            _answers.RemoveAll(static answer => answer.IsCompleted);
            if (_answers.Count == 0 || readAhead.TryTake(_answers.Count))
            {
                return _answers.Count > 0;
            }

            await Task.WhenAny(_answers).ConfigureAwait(false);
        }
    }

    private async Task AnswerAsync(long lease, Task previous, bool isAhead, CancellationTokenSource reading)
    {
        try
        {
            var response = await RenewInOrderAsync(lease, previous).ConfigureAwait(false);
            await WriteAsync(response).ConfigureAwait(false);
        }
        catch (Exception failure)
        {
            if (Interlocked.CompareExchange(ref _failure, ExceptionDispatchInfo.Capture(failure), null) is null)
            {
                await reading.CancelAsync().ConfigureAwait(false);
                _failed.SetResult();
            }
        }
        finally
        {
            if (isAhead)
            {
                readAhead.Release();
            }
        }
    }

    private async ValueTask<LeaseKeepAliveResponse> RenewInOrderAsync(long lease, Task previous)
    {
        try
        {
            return await renew(lease).ConfigureAwait(false);
        }
        finally
        {
            await previous.WaitAsync(OrderTimeout, clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task WriteAsync(LeaseKeepAliveResponse response)
    {
        await _writer.WaitAsync().ConfigureAwait(false);
        try
        {
            if (_failure is null)
            {
                await responses.WriteAsync(response).ConfigureAwait(false);
            }
        }
        finally
        {
            _writer.Release();
        }
    }

    /// <summary>Limits the renewals that a member runs beyond the first of each stream. Thread-safe.</summary>
    internal sealed class ReadAhead(int limit)
    {
        private int _free = limit;

        /// <summary>Takes a place, if the stream leaves as many free as it has. So a client that does not read cannot take them all.</summary>
        public bool TryTake(int running)
        {
            if (Interlocked.Decrement(ref _free) >= running)
            {
                return true;
            }

            Release();
            return false;
        }

        public void Release() => Interlocked.Increment(ref _free);
    }
}
