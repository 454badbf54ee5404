using Kv.Client.Connections;
using Kv.Client.Recipes;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace Kv.Client.Hosting;

/// <summary>
/// Keeps this process registered as an instance of a service from the application's start until it begins to stop. It registers again if its lease is lost.
/// </summary>
/// <param name="client">The cluster.</param>
/// <param name="name">The service's name.</param>
/// <param name="options">How to register.</param>
/// <param name="findAddress">Finds the address to publish.</param>
/// <param name="lifetime">The application's lifetime; null outside a host, where the registration lasts as long as this service runs.</param>
/// <param name="clock">For pauses.</param>
/// <param name="log">Logs registrations and failures.</param>
internal sealed class InstanceRegistration(
    KvClient client, string name, KvRegistrationOptions options, Func<string> findAddress, IHostApplicationLifetime? lifetime, TimeProvider clock, ILogger log)
    : RepeatingService(clock), IHostedLifecycleService
{
    /// <summary>The longest wait for deregistration. If no server answers, the registration expires with its lease.</summary>
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(5);

    private readonly KvGroup _instances = new(client, options.Prefix + name, options.Ttl);
    private readonly GrowingPause _pause = new(TimeSpan.FromSeconds(5));
    private volatile bool _wasListed;

    /// <summary>Deregisters the instance while the server is still serving. The host waits for this before it stops any service.</summary>
    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        end.CancelAfter(_patience);
        await StopAsync(end.Token).ConfigureAwait(false);
        if (ExecuteTask is { IsCompleted: false })
        {
            log.StillRegistered(name, options.Ttl);
        }
        else if (_wasListed)
        {
            await Task.Delay(options.DrainTime, Clock, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    /// <inheritdoc/>
    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <inheritdoc/>
    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <inheritdoc/>
    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    protected override async Task RunOnceAsync(CancellationToken stopping)
    {
        using var end = CancellationTokenSource.CreateLinkedTokenSource(stopping, lifetime?.ApplicationStopping ?? default);
        if (lifetime is not null)
        {
            await WaitForAsync(lifetime.ApplicationStarted, end.Token).ConfigureAwait(false);
        }

        if (end.IsCancellationRequested)
        {
            await WaitForAsync(stopping, default).ConfigureAwait(false);
            return;
        }

        try
        {
            var address = findAddress();
            var registered = await _instances.JoinAsync(address, end.Token).ConfigureAwait(false);
            await using (registered.ConfigureAwait(false))
            {
                _wasListed = true;
                _pause.Reset();
                CountFromHere();
                log.Registered(name, address);
                await WaitForAsync(registered.Lost, end.Token).ConfigureAwait(false);
            }
        }
        catch (OperationCanceledException) when (end.IsCancellationRequested)
        {
            // The application stops before it was registered.
        }
    }

    protected override TimeSpan Ended(Exception? failure, TimeSpan lasted)
    {
        var (isFirst, pause) = (_pause.IsFresh, _pause.After(lasted));
        if (failure is not null && isFirst)
        {
            log.RegistrationFailed(name, failure.Message);
        }
        else if (failure is not null)
        {
            log.RegistrationFailedAgain(name, pause, failure.Message);
        }

        return pause;
    }

    /// <summary>Waits until one of two tokens is cancelled.</summary>
    private static async Task WaitForAsync(CancellationToken one, CancellationToken other)
    {
        using var either = CancellationTokenSource.CreateLinkedTokenSource(one, other);
        await Task.Delay(Timeout.Infinite, either.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }
}
