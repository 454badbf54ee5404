using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;
using Grpc.Core;
using Kv.Actors.Protos.Etcdserverpb;

namespace Kv.Gateway.Services;

/// <summary>Runs the renewals of one stream at once, so that a lease that waits for the store does not make the others expire.</summary>
/// <remarks>
/// Responses keep the order of the requests, unless one has been ready for <see cref="OrderTimeout"/>: a client gives a lease up if it gets no response
/// within the TTL. If all places are taken by such renewals, further requests are parked. The leader renews their leases in batches, and those that
/// must wait for the store are then sent one at a time.
/// </remarks>
/// <param name="renew">Renews a lease. An exception ends the stream after the earlier responses.</param>
/// <param name="tryRenew">Renews a lease if that needs no wait for the store, and otherwise returns null.</param>
[SuppressMessage("Design", "CA1001", Justification = "The semaphores have no handle, and renewals may outlive a failed stream.")]
internal sealed class KeepAliveStream(
    Func<long, ValueTask<LeaseKeepAliveResponse>> renew, Func<long, ValueTask<LeaseKeepAliveResponse?>> tryRenew,
    IAsyncStreamWriter<LeaseKeepAliveResponse> responses, RenewalPlaces places, TimeProvider clock)
{
    public static readonly TimeSpan OrderTimeout = TimeSpan.FromMilliseconds(500);

    private readonly SemaphoreSlim _writer = new(1);
    private readonly SemaphoreSlim _parkedCall = new(1);
    private readonly List<(Task Answered, long Began)> _running = [];
    private readonly TaskCompletionSource _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly TaskCompletionSource _parkedAnswered = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private volatile ExceptionDispatchInfo? _failure;
    private int _parked;                                       // one less once the requests have ended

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
            var answered = Task.WhenAll([.. _running.Select(static renewal => renewal.Answered), _parkedAnswered.Task]);
            await Task.WhenAny(answered, _failed.Task).ConfigureAwait(false);
            await WaitForWriteAsync().ConfigureAwait(false);
            _failure?.Throw();
        }
    }

    private async ValueTask BeginAsync(long lease, CancellationTokenSource reading)
    {
        if (await TryTakePlaceAsync().ConfigureAwait(false))
        {
            var isAhead = _running.Count > 0;
            var renewal = RenewInOrderAsync(lease, isAhead ? _running[^1].Answered : Task.CompletedTask);
            _running.Add((AnswerAsync(renewal, isAhead ? places.Running : null, reading), clock.GetTimestamp()));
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

    /// <summary>Waits for a place, until the oldest renewal has run for <see cref="OrderTimeout"/>. The first renewal needs none.</summary>
    private async ValueTask<bool> TryTakePlaceAsync()
    {
        while (true)
        {
            _failure?.Throw();
            _running.RemoveAll(static renewal => renewal.Answered.IsCompleted);
            if (_running.Count == 0 || places.Running.TryTake(_running.Count))
            {
                return true;
            }

            var patience = OrderTimeout - clock.GetElapsedTime(_running[0].Began);
            if (patience.TotalMilliseconds < 1)
            {
                return false;
            }

            await _running[0].Answered.WaitAsync(patience, clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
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
        if (await tryRenew(lease).ConfigureAwait(false) is { } renewed)
        {
            return renewed;
        }

        await _parkedCall.WaitAsync().ConfigureAwait(false);
        try
        {
            // Not the failure itself, whose stack trace would grow with each parked renewal.
            return _failure is null ? await renew(lease).ConfigureAwait(false) : throw new OperationCanceledException();
        }
        finally
        {
            _parkedCall.Release();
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
