using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Gateway.Services;

/// <summary>Runs the renewals of one stream at once, so that a lease that waits for the store does not make the others expire.</summary>
/// <remarks>
/// Responses keep the order of the requests, unless one has been ready for <see cref="OrderTimeout"/>: a client gives a lease up if it gets no response
/// within the TTL. If all places are taken by such renewals, the stream goes on one request at a time, and parks those that would wait too.
/// </remarks>
/// <param name="renew">Renews a lease. An exception ends the stream after the earlier responses.</param>
/// <param name="mustWait">Returns at once whether the renewal of a lease would wait for the store.</param>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no handle, and renewals may outlive a failed stream.")]
internal sealed class KeepAliveStream(
    Func<long, ValueTask<LeaseKeepAliveResponse>> renew, Func<long, ValueTask<bool>> mustWait, IAsyncStreamWriter<LeaseKeepAliveResponse> responses,
    RenewalPlaces places, TimeProvider clock)
{
    public static readonly TimeSpan OrderTimeout = TimeSpan.FromMilliseconds(500);

    private readonly SemaphoreSlim _writer = new(1);
    private readonly List<Task> _answers = [];
    private readonly TaskCompletionSource _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile ExceptionDispatchInfo? _failure;
    private Task _lastParked = Task.CompletedTask;
    private int _parked;
    private bool _isStalled;

    /// <summary>Answers the requests until they end. No response is written after it has returned.</summary>
    /// <param name="reading">Ends the wait for a request. A failed renewal cancels it.</param>
    public async Task RunAsync(IAsyncStreamReader<LeaseKeepAliveRequest> requests, CancellationTokenSource reading)
    {
        try
        {
            while (_failure is null && await requests.MoveNext(reading.Token).ConfigureAwait(false))
            {
                await BeginAsync(requests.Current.ID, reading).ConfigureAwait(false);
            }
        }
        finally
        {
            // After a failure the client must reconnect at once, to renew its other leases. So only a write in progress is awaited.
            await Task.WhenAny(Task.WhenAll([.. _answers, _lastParked]), _failed.Task).ConfigureAwait(false);
            await _writer.WaitAsync().ConfigureAwait(false);
            _writer.Release();
            _failure?.Throw();
        }
    }

    private async ValueTask BeginAsync(long lease, CancellationTokenSource reading)
    {
        if (await TryTakePlaceAsync().ConfigureAwait(false))
        {
            var isAhead = _answers.Count > 0;
            _answers.Add(AnswerAsync(lease, isAhead ? _answers[^1] : Task.CompletedTask, isAhead, reading));
        }
        else if (await mustWait(lease).ConfigureAwait(false) && places.Parked.TryTake(Volatile.Read(ref _parked)))
        {
            _lastParked = AnswerParkedAsync(lease, _lastParked, reading);
        }
        else
        {
            var answer = AnswerAsync(lease, Task.CompletedTask, isAhead: false, reading);
            await Task.WhenAny(answer, _failed.Task).ConfigureAwait(false);
        }
    }

    /// <summary>Waits for a place, unless no renewal has ended for <see cref="OrderTimeout"/>. The first renewal needs none.</summary>
    private async ValueTask<bool> TryTakePlaceAsync()
    {
        while (true)
        {
            _failure?.Throw();
            _answers.RemoveAll(static answer => answer.IsCompleted);
            if (_answers.Count == 0 || places.Running.TryTake(_answers.Count))
            {
                _isStalled = false;
                return true;
            }

            if (_isStalled)
            {
                return false;
            }

            Task ended = Task.WhenAny(_answers);
            await ended.WaitAsync(OrderTimeout, clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _isStalled = !ended.IsCompleted;
        }
    }

    private async Task AnswerParkedAsync(long lease, Task previous, CancellationTokenSource reading)
    {
        Interlocked.Increment(ref _parked);
        await previous.ConfigureAwait(false);
        if (_failure is null)
        {
            await AnswerAsync(lease, previous, isAhead: false, reading).ConfigureAwait(false);
        }

        Interlocked.Decrement(ref _parked);
        places.Parked.Release();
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
                places.Running.Release();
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
}
