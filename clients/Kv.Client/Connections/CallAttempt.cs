using Grpc.Core;

namespace Kv.Client.Connections;

/// <summary>One attempt of a call at one member. It ends with the answer, at its timeout, or when the monitor releases it.</summary>
/// <param name="monitor">Probes the member once the answer is late; null for none.</param>
/// <param name="endpoint">The member.</param>
/// <param name="clock">Measures the wait.</param>
/// <param name="cancellationToken">The caller's token.</param>
internal sealed class CallAttempt(MemberMonitor? monitor, int endpoint, TimeProvider clock, CancellationToken cancellationToken) : IDisposable
{
    /// <summary>An answer is late after this time.</summary>
    private static readonly TimeSpan _step = 2 * MemberMonitor.Tick;

    /// <summary>A timer that is delayed by more than this shows that the process was paused.</summary>
    private static readonly TimeSpan _longestDelay = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
    private readonly ulong _term = monitor?.TermOf(endpoint) ?? 0;

    /// <summary>Ends the request.</summary>
    public CancellationToken Token => _end.Token;

    /// <summary>Time during which the client's process did not run. It does not count against timeouts.</summary>
    public TimeSpan Paused { get; private set; }

    /// <summary>Whether the monitor ended the attempt. It has then already chosen the next endpoint.</summary>
    public bool IsReleased { get; private set; }

    /// <summary>Waits for the answer.</summary>
    /// <param name="answer">The request, which was sent with <see cref="Token"/>.</param>
    /// <param name="timeout">The longest wait.</param>
    /// <param name="mayBeReleased">Whether the wait ends when the client leaves the member.</param>
    /// <exception cref="RpcException">The call was refused or not answered, or the connection broke.</exception>
    public async ValueTask<T> WaitAsync<T>(Task<T> answer, TimeSpan timeout, bool mayBeReleased)
    {
        MemberMonitor.Waiter? waiter = null;
        Task ended = answer;
        try
        {
            while (timeout > TimeSpan.Zero && !ended.IsCompleted)
            {
                var (step, began) = (timeout < _step ? timeout : _step, clock.GetTimestamp());
                await ended.WaitAsync(step, clock).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                var waited = clock.GetElapsedTime(began);
                var paused = waited > step + _longestDelay ? waited : TimeSpan.Zero;
                (timeout, Paused) = (timeout - waited + paused, Paused + paused);
                if (!ended.IsCompleted && waiter is null && monitor is not null)
                {
                    waiter = monitor.AwaitCall(endpoint, _term);
                    ended = mayBeReleased ? Task.WhenAny(answer, waiter.Released) : answer;
                }
            }

            if (!answer.IsCompleted)
            {
                IsReleased = mayBeReleased && waiter is { Released.IsCompleted: true };
                await _end.CancelAsync().ConfigureAwait(false);
            }

            return await answer.ConfigureAwait(false);
        }
        catch (Exception failure) when (CallFailures.Translate(failure, cancellationToken) is { } translated)
        {
            throw IsReleased ? new RpcException(new Status(StatusCode.Unavailable, await waiter!.Released.ConfigureAwait(false))) : translated;
        }
        finally
        {
            waiter?.Dispose();
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _end.Dispose();
}
