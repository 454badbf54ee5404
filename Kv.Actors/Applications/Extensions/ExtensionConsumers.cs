using System.Collections.Immutable;
using Akka.Dispatch;
using Kv.Actors.Consumers;

namespace Kv.Actors.Extensions;

/// <summary>Runs the consumers of one <see cref="KvContext"/> on its dispatcher. Thread-safe.</summary>
/// <param name="fail">Reports a failure. An extension is restarted then; the consumer of a host starts again by itself.</param>
internal sealed class ExtensionConsumers(ExtensionServices services, Action<Exception> fail, CancellationToken ended)
{
    private static readonly TimeSpan _longestPause = TimeSpan.FromMinutes(1);

    private ImmutableList<Consumer> _all = [];

    /// <summary>The one that has had a change and has committed nothing for the longest time; null without consumers.</summary>
    public Consumer? Slowest => _all.MaxBy(static consumer => consumer.Progress.WithoutCommit);

    public void Start(ConsumerDefinition definition, Func<KvConsumerChange, KvConsumerContext, Task> handler, MessageDispatcher dispatcher)
    {
        var consumer = new Consumer(definition);
        ImmutableInterlocked.Update(ref _all, all => all.Add(consumer));
        services.Metrics.ConsumerLag.With(definition.Keys.Name).From(Lag);
        _ = Task.Factory.StartNew(() => RunAsync(consumer, handler), ended, TaskCreationOptions.DenyChildAttach, new DispatcherScheduler(dispatcher));

        double Lag() => consumer.Progress.LagAt(services.PublishedState.Current.Kv.CurrentRevision);
    }

    private static async Task DeliverAsync(ConsumerRun run, Func<KvConsumerChange, KvConsumerContext, Task> handler)
    {
        await foreach (var page in run.ReadAsync())
        {
            foreach (var change in page)
            {
                await run.Batch.HandleAsync(change, context => handler(new KvConsumerChange(change.Change), new KvConsumerContext(context)));
            }

            await run.Batch.CommitAsync();
        }
    }

    private async Task RunAsync(Consumer consumer, Func<KvConsumerChange, KvConsumerContext, Task> handler)
    {
        for (var pause = Consumer.PollInterval; !ended.IsCancellationRequested; pause = 2 * pause < _longestPause ? 2 * pause : _longestPause)
        {
            try
            {
                await consumer.RunAsync(run => DeliverAsync(run, handler), ended);
                consumer.Progress.Advanced(null);              // after a failure the lag stays, until the next instance knows better
            }
            catch (ConsumerException failure)
            {
                fail(failure);
                await Task.Delay(pause, services.Clock, ended).ConfigureAwait(ConsumerRun.WithoutException);
            }
        }
    }
}
