using System.Collections.Concurrent;
using System.Diagnostics.Metrics;
using System.Runtime.CompilerServices;
using System.Threading.Channels;
using Kv.Actors.Consumers;

namespace Kv.Client.Akka;

/// <summary>The consumer behind one materialization of a source. It reads one page ahead, and runs until its sink has ended.</summary>
internal sealed class StreamConsumer(ConsumerDefinition definition)
{
    /// <summary>The time that the changes of a cancelled source have to reach a sink for the first time.</summary>
    private static readonly TimeSpan _sinkTimeout = TimeSpan.FromSeconds(5);

    private static readonly ConcurrentDictionary<Consumer, bool> _running = new();

    private static readonly ObservableGauge<long> _lag = new Meter("Kv.Akka.Consumers").CreateObservableGauge(
        "kv.akka.consumer.lag", MeasureLag, "{revision}", "Revisions since the oldest change that waits for a consumer; 0 if none does.");

    private readonly Channel<ConsumedChange[]> _pages = Channel.CreateBounded<ConsumedChange[]>(1);
    private readonly TaskCompletionSource _stop = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private Task _ended = Task.CompletedTask;
    private volatile bool _hasSink;

    public bool HasEnded => _ended.IsCompleted;

    /// <summary>Starts the consumer, and returns its changes in pages.</summary>
    public async IAsyncEnumerable<KvConsumerChange[]> ReadAsync([EnumeratorCancellation] CancellationToken cancel)
    {
        _ended = Task.Run(RunAsync, CancellationToken.None);
        var hasEmitted = false;
        cancel.Register(() => _ = StopWithoutSinkAsync(Volatile.Read(ref hasEmitted) ? _sinkTimeout : TimeSpan.Zero));
        await foreach (var page in _pages.Reader.ReadAllAsync(cancel).ConfigureAwait(false))
        {
            Volatile.Write(ref hasEmitted, true);
            yield return Array.ConvertAll(page, change => new KvConsumerChange(change, this));
        }
    }

    /// <summary>Notes that a sink will call <see cref="StopAsync"/>.</summary>
    public void AttachSink() => _hasSink = true;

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

    private async Task StopWithoutSinkAsync(TimeSpan timeout)
    {
        await Task.Delay(timeout).ConfigureAwait(false);
        if (!_hasSink)
        {
            _stop.TrySetResult();
        }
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
