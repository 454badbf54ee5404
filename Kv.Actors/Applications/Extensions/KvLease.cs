using Kv.Actors.Dispatch;
using Kv.Actors.Model;

namespace Kv.Actors.Extensions;

/// <summary>A lease that is kept alive until you dispose of it, its extension ends, or it is lost. Its keys are deleted with it.</summary>
/// <remarks>Extensions use this type; programs outside the server use <c>Kv.Client.KvLease</c>. The id is the same for both.</remarks>
/// <example><code>
/// await using var lease = await kv.HoldLeaseAsync(TimeSpan.FromSeconds(10));
/// await kv.CommitAsync(new KvTxn().IfMissing("here").Put("here", "yes", lease.Id));
/// lease.Lost.Register(() => Console.WriteLine("others may take this member for gone"));
/// </code></example>
public sealed class KvLease : IAsyncDisposable
{
    /// <summary>Longer leases are renewed as if they had this TTL, because delays are limited to 49 days.</summary>
    private static readonly TimeSpan _longest = TimeSpan.FromDays(30);

    private readonly ExtensionServices _services;
    private readonly CancellationTokenSource _lost = new();
    private readonly TaskCompletionSource _released;
    private readonly CancellationTokenRegistration _ended;
    private readonly Task _kept;

    /// <summary>Takes over a lease that was just granted.</summary>
    /// <param name="services">Renew and revoke it.</param>
    /// <param name="asked">The time at which the lease was requested.</param>
    /// <param name="ended">Canceled when the extension ends.</param>
    internal KvLease(ExtensionServices services, LeaseId id, TimeSpan ttl, MonotonicTime asked, CancellationToken ended)
    {
        (_services, Id) = (services, id);
        _released = services.Executor.Promise();
        _ended = ended.UnsafeRegister(static released => ((TaskCompletionSource)released!).TrySetResult(), _released);
        _kept = services.Executor.Detach(KeepAsync(ttl, asked));
    }

    /// <summary>The id, for <see cref="KvTxn.Put"/>.</summary>
    public LeaseId Id { get; }

    /// <summary>Cancelled when the lease has ended or may end soon: when two thirds of its TTL have passed since the last renewal.</summary>
    public CancellationToken Lost => _lost.Token;

    /// <summary>Revokes the lease, which deletes its keys.</summary>
    public async ValueTask DisposeAsync()
    {
        // Under the caller's task scheduler, the renewal would continue in the thread pool, outside the simulation's control.
        _ = Task.CompletedTask.ContinueWith(
            _ => _released.TrySetResult(), CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
        await _kept.ConfigureAwait(false);
    }

    private async Task KeepAsync(TimeSpan ttl, MonotonicTime renewed)
    {
        try
        {
            await RenewAsync(ttl < _longest ? ttl : _longest, renewed).ConfigureAwait(false);
        }
        finally
        {
            _ended.Unregister();

            // Cancel on the executor, because the holder's callbacks can do anything.
            _ = _services.Executor.Run("lease lost", _lost.Cancel);
        }

        if (_released.Task.IsCompleted)
        {
            await _services.Revoke(Id).ConfigureAwait(false);
        }
    }

    /// <summary>Renews the lease until it is released, has ended or may end soon.</summary>
    /// <remarks>No delay is cancelled, because its continuation would run in the thread pool, outside the simulation's control.</remarks>
    private async Task RenewAsync(TimeSpan ttl, MonotonicTime renewed)
    {
        var (clock, released) = (_services.Clock, _released.Task);
        while (await Task.WhenAny(Task.Delay(ttl / 6, clock), released).ConfigureAwait(false) != released)
        {
            var asked = MonotonicTime.Now(clock);
            var certain = renewed.Plus(ttl * 2 / 3).Since(asked);
            if (certain <= TimeSpan.Zero)
            {
                return;
            }

            var renewal = _services.KeepAlive(Id).AsTask();
            if (await Task.WhenAny(renewal, Task.Delay(certain, clock), released).ConfigureAwait(false) != renewal)
            {
                return;
            }

            var kept = await renewal.ConfigureAwait(false);
            if (kept.Error != KvError.None)
            {
                continue;                                      // there may be no leader at the moment
            }

            if (kept.TtlSeconds <= 0)
            {
                return;                                        // revoked, or expired
            }

            renewed = asked;
        }
    }
}
