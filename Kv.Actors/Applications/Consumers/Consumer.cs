using System.Text;

namespace Kv.Actors.Consumers;

/// <summary>One instance of a named consumer: it polls the owner key, and runs the consumer when no other instance does.</summary>
/// <remarks>The awaits in this folder keep their scheduler, so that the handler of an extension stays on the extension's thread.</remarks>
internal sealed class Consumer(ConsumerDefinition definition)
{
    public static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    /// <summary>Fewer failures in a row are normal during an election.</summary>
    private const int WarnAfterFailures = 5;

    private static readonly TimeSpan _ttl = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan _pauseBetweenRuns = TimeSpan.FromMilliseconds(20);

    private readonly IConsumerStore _store = definition.Store;
    private int _failures;
    private bool _isRangeChecked;

    public ConsumerDefinition Definition => definition;

    public ConsumerProgress Progress { get; } = new(definition.Store.Clock);

    /// <summary>Says where it waits.</summary>
    public string StuckReport => $"{definition.Subject} is stuck: it has not committed the changes from revision {Progress.Oldest} on "
        + $"for {(long)Progress.WithoutCommit.TotalSeconds} s.";

    /// <summary>Runs until it is cancelled or fails. It waits while the store does not answer.</summary>
    /// <param name="deliver">Passes the changes of a run to its handler.</param>
    /// <exception cref="ConsumerException">The consumer cannot continue. Another instance may try.</exception>
    public async Task RunAsync(Func<ConsumerRun, Task> deliver, CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            try
            {
                await CampaignAsync(deliver, stop);
                _failures = 0;
            }
            catch (OperationCanceledException) when (stop.IsCancellationRequested)
            {
                return;
            }
            catch (Exception failure) when (_store.IsTemporary(failure))
            {
                if (++_failures == WarnAfterFailures)
                {
                    definition.Warn($"{definition.Subject} cannot use the store, and keeps trying: {failure.Message}");
                }
            }
            catch (Exception failure) when (failure is not ConsumerException)
            {
                throw new ConsumerException($"{definition.Subject} cannot use the store: {failure.Message}", failure);
            }

            await _store.PauseAsync(PollInterval, stop).ConfigureAwait(ConsumerRun.WithoutException);
        }
    }

    /// <summary>Otherwise an instance would wait silently for another consumer that has the same name.</summary>
    private async Task CheckRangeAsync(CancellationToken stop)
    {
        if (!_isRangeChecked && await _store.GetAsync([definition.Keys.Position], stop) is { Entries: [{ } position] })
        {
            definition.Decode(position);
            _isRangeChecked = true;
        }
    }

    private async Task CampaignAsync(Func<ConsumerRun, Task> deliver, CancellationToken stop)
    {
        if (await _store.FindUnownedAsync(definition.Keys.Owner, stop) is not { } revision)
        {
            Progress.Advanced(null);                           // the owner reports the lag
            await CheckRangeAsync(stop);
            return;
        }

        await using var lease = await _store.GrantAsync(_ttl, stop);
        var identity = Encoding.UTF8.GetBytes($"{_store.Node}, lease {lease.Id:x}");
        if (!await lease.TryPutAsync(definition.Keys.Owner, identity, revision, stop))
        {
            return;
        }

        while (lease.IsHeld && !stop.IsCancellationRequested)
        {
            using var run = new ConsumerRun(this, lease, identity, stop);
            if (!await run.RunAsync(deliver))
            {
                return;
            }

            await _store.PauseAsync(_pauseBetweenRuns, stop);
        }
    }
}
