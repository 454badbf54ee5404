using Microsoft.Extensions.Hosting;

namespace Kv.Client.Hosting;

/// <summary>A hosted service that restarts its work after a delay whenever it ends, until the host stops.</summary>
internal abstract class RepeatingService(TimeProvider clock) : BackgroundService
{
    private long _began;

    /// <summary>For pauses.</summary>
    protected TimeProvider Clock { get; } = clock;

    /// <summary>Does the work once.</summary>
    protected abstract Task RunOnceAsync(CancellationToken stopping);

    /// <summary>Logs how a run ended, and says how long to wait before the next.</summary>
    /// <param name="failure">The failure; null if the run ended normally.</param>
    /// <param name="lasted">Time since the run began, or since <see cref="CountFromHere"/>.</param>
    protected abstract TimeSpan Ended(Exception? failure, TimeSpan lasted);

    /// <summary>Measures the run's duration from now, to exclude time that was spent waiting.</summary>
    protected void CountFromHere() => _began = Clock.GetTimestamp();

    /// <inheritdoc/>
    protected sealed override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (!stoppingToken.IsCancellationRequested)
        {
            Exception? failure = null;
            CountFromHere();
            try
            {
                await RunOnceAsync(stoppingToken).ConfigureAwait(false);
            }
            catch (Exception caught)                             // catch all: if the service ended, the host would stop or continue without it
            {
                failure = caught;
            }

            if (!stoppingToken.IsCancellationRequested)
            {
                await Task.Delay(Ended(failure, Clock.GetElapsedTime(_began)), Clock, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }
}
