using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Gateway.Services;

/// <summary>Runs the renewals of one stream at once, so that a lease that waits for the store does not make the others expire.</summary>
/// <remarks>
/// Responses keep the order of the requests, unless one has been ready for <see cref="OrderTimeout"/>: a client gives a lease up if it gets no response
/// within the TTL. If all places are taken by such renewals, further requests are parked. The leader renews their leases in batches, and their
/// responses are fetched in two queues, so that none is behind one that waits for the store.
/// </remarks>
/// <param name="renew">Renews a lease. An exception ends the stream after the earlier responses.</param>
/// <param name="mustWait">Renews a lease if that needs no wait for the store, and otherwise returns true.</param>
[SuppressMessage("Design", "CA1001", Justification = "The semaphores have no handle, and renewals may outlive a failed stream.")]
internal sealed class KeepAliveStream(
    Func<long, ValueTask<LeaseKeepAliveResponse>> renew, Func<long, ValueTask<bool>> mustWait, IAsyncStreamWriter<LeaseKeepAliveResponse> responses,
    RenewalPlaces places, TimeProvider clock)
{
    public static readonly TimeSpan OrderTimeout = TimeSpan.FromMilliseconds(500);

    private const int ReadyCalls = 8;

    private readonly SemaphoreSlim _writer = new(1);
    private readonly List<Task> _answers = [];
    private readonly TaskCompletionSource _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _parkedAnswered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile ExceptionDispatchInfo? _failure;
    private SemaphoreSlim? _readyQueue;
    private SemaphoreSlim? _waitingQueue;
    private int _parked;                                       // one less once the requests have ended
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
            CountDownParked();

            // After a failure the client must reconnect at once, to renew its other leases. So only a write in progress is awaited.
            await Task.WhenAny(Task.WhenAll([.. _answers, _parkedAnswered.Task]), _failed.Task).ConfigureAwait(false);
            await WaitForWriteAsync().ConfigureAwait(false);
            _failure?.Throw();
        }
    }

    private async ValueTask BeginAsync(long lease, CancellationTokenSource reading)
    {
        if (await TryTakePlaceAsync().ConfigureAwait(false))
        {
            var isAhead = _answers.Count > 0;
            var renewal = RenewInOrderAsync(lease, isAhead ? _answers[^1] : Task.CompletedTask);
            _answers.Add(AnswerAsync(renewal, isAhead ? places.Running : null, reading));
            return;
        }

        await WaitForWriteAsync().ConfigureAwait(false);       // a client that does not read must not take places
        var hasPlace = places.Parked.TryTake(Volatile.Read(ref _parked));
        var answer = AnswerParkedAsync(lease, hasPlace, reading);
        if (!hasPlace)
        {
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

    private async Task AnswerParkedAsync(long lease, bool hasPlace, CancellationTokenSource reading)
    {
        Interlocked.Increment(ref _parked);
        await AnswerAsync(RenewParkedAsync(lease), hasPlace ? places.Parked : null, reading).ConfigureAwait(false);
        CountDownParked();
    }

    private void CountDownParked()
    {
        if (Interlocked.Decrement(ref _parked) < 0)
        {
            _parkedAnswered.SetResult();
        }
    }

    private async Task AnswerAsync(ValueTask<LeaseKeepAliveResponse> renewal, RenewalPlaces.Pool? place, CancellationTokenSource reading)
    {
        try
        {
            var response = await renewal.ConfigureAwait(false);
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
            place?.Release();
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

    private async ValueTask<LeaseKeepAliveResponse> RenewParkedAsync(long lease)
    {
        _readyQueue ??= new SemaphoreSlim(ReadyCalls);
        _waitingQueue ??= new SemaphoreSlim(1);
        var queue = await mustWait(lease).ConfigureAwait(false) ? _waitingQueue : _readyQueue;
        await queue.WaitAsync().ConfigureAwait(false);
        try
        {
            // Not the failure itself, whose stack trace would grow with each parked renewal.
            return _failure is null ? await renew(lease).ConfigureAwait(false) : throw new OperationCanceledException();
        }
        finally
        {
            queue.Release();
        }
    }

    private async Task WaitForWriteAsync()
    {
        await _writer.WaitAsync().ConfigureAwait(false);
        _writer.Release();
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
