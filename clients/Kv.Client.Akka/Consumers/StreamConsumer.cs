using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Kv.Actors.Consumers;

namespace Kv.Client.Akka;

/// <summary>The consumer behind one materialization of a source. It reads one page ahead.</summary>
/// <remarks>It outlives its source, so that the last changes are committed: until the sink has ended, or has had none of its changes for a while.</remarks>
internal sealed class StreamConsumer(ConsumerDefinition definition)
{
    private static readonly TimeSpan _sinkTimeout = TimeSpan.FromSeconds(5);

    private static readonly ConcurrentDictionary<Consumer, bool> _running = new();

    private static readonly ObservableGauge<long> _lag = new Meter("Kv.Akka.Consumers").CreateObservableGauge(
        "kv.akka.consumer.lag", MeasureLag, "{revision}", "Revisions since the oldest change that waits for a consumer; 0 if none does.");

    private readonly Channel<ConsumedChange[]> _pages = Channel.CreateBounded<ConsumedChange[]>(1);
    private readonly TaskCompletionSource _stop = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _ended = Task.CompletedTask;
    private long _arrived, _handled;
    private volatile bool _hasEmitted;

    public bool HasEnded => _ended.IsCompleted;

    /// <summary>Starts the consumer, and returns its changes in pages.</summary>
    public async IAsyncEnumerable<KvConsumerChange[]> ReadAsync([EnumeratorCancellation] CancellationToken cancel)
    {
        _ended = Task.Run(RunAsync, CancellationToken.None);
        cancel.Register(() => _ = StopWhenSinkIsIdleAsync());
        await foreach (var page in _pages.Reader.ReadAllAsync(cancel).ConfigureAwait(false))
        {
            _hasEmitted = true;
            yield return Array.ConvertAll(page, change => new KvConsumerChange(change, this));
        }
    }

    /// <summary>Counts a change that has reached a sink.</summary>
    public void Arrived() => Interlocked.Increment(ref _arrived);

    /// <summary>Counts a change that the sink is done with.</summary>
    public void Handled() => Interlocked.Increment(ref _handled);

    /// <summary>Ends the consumer, and waits until another instance can take over.</summary>
    public Task StopAsync()
    {
        _stop.TrySetResult();
        return _ended;
    }

    /// <summary>Returns the exception with which a stream fails.</summary>
    public static Exception Translate(Exception failure) => failure switch
    {
        ConsumerException { IsGap: true } => new KvCompactedException(failure.Message),
        ConsumerException { InnerException: ObjectDisposedException disposed } => disposed,
        ConsumerException => new KvException(failure.Message, failure.InnerException),
        _ => failure,
    };

    private static IEnumerable<Measurement<long>> MeasureLag() => _running.Keys
        .GroupBy(static consumer => consumer.Definition.Keys.Name, static consumer => consumer.Progress.LagAt(consumer.Progress.StoreRevision))
        .Select(static named => new Measurement<long>(named.Max(), new KeyValuePair<string, object?>("consumer", named.Key)));

    private async Task StopWhenSinkIsIdleAsync()
    {
        for (var isBusy = _hasEmitted; isBusy && !HasEnded;)
        {
            var handled = Interlocked.Read(ref _handled);
            await Task.Delay(_sinkTimeout).ConfigureAwait(false);
            isBusy = Interlocked.Read(ref _arrived) != handled;
        }

        _stop.TrySetResult();
    }

    private async Task RunAsync()
    {
        GC.KeepAlive(_lag);
        var consumer = new Consumer(definition);
        using var stopping = new CancellationTokenSource();
        _running[consumer] = true;
        try
        {
            var running = consumer.RunAsync(DeliverAsync, stopping.Token);
            await Task.WhenAny(running, _stop.Task).ConfigureAwait(false);
            await stopping.CancelAsync().ConfigureAwait(false);
            await running.ConfigureAwait(false);
            _pages.Writer.Complete();
        }
        catch (Exception failure)                              // catch all: the stream reports it
        {
            _pages.Writer.Complete(Translate(failure));
        }
        finally
        {
            _running.TryRemove(consumer, out _);
        }
    }

    private async Task DeliverAsync(ConsumerRun run)
    {
        await foreach (var page in run.ReadAsync().ConfigureAwait(false))
        {
            await _pages.Writer.WriteAsync(page, run.Ended).ConfigureAwait(false);
        }
    }
}
