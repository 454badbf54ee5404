using Grpc.Core;
using Kv.Gateway.Diagnosis;

namespace Kv.Gateway.Ui;

/// <summary>Bounds the cost of requests that scan many entries: each is limited to a second, and only a few run at once. The others wait.</summary>
/// <param name="clock">Measures the time limit.</param>
/// <param name="busy">The error for a request that has waited too long.</param>
internal sealed class UiScans(TimeProvider clock, string busy)
{
    private const int MaxConcurrent = 2;

    private static readonly TimeSpan _limit = TimeSpan.FromMilliseconds(900), _queueTimeout = TimeSpan.FromSeconds(5);

    private readonly SemaphoreSlim _slots = new(MaxConcurrent);

    /// <summary>Runs a scan on a low-priority thread.</summary>
    /// <param name="scan">Gets a function that tells whether its time is up.</param>
    /// <param name="http">The request, whose tenant is charged.</param>
    /// <exception cref="RpcException">Too many scans are running.</exception>
    public async Task<T> RunAsync<T>(Func<Func<bool>, T> scan, HttpContext http)
    {
        var aborted = http.RequestAborted;
        if (!await _slots.WaitAsync(_queueTimeout, aborted).ConfigureAwait(false))
        {
            throw new RpcException(new Status(StatusCode.ResourceExhausted, busy));
        }

        var began = clock.GetTimestamp();
        try
        {
            return await LowPriorityWork.RunAsync(() => scan(IsOver)).ConfigureAwait(false);

            bool IsOver() => clock.GetElapsedTime(began) >= _limit || aborted.IsCancellationRequested;
        }
        finally
        {
            _slots.Release();
            http.Features.Get<UiRead>()?.Charge(clock.GetElapsedTime(began));
        }
    }
}
