using Akka.Streams;
using Akka.Streams.Dsl;
using Akka.Streams.Supervision;
using Kv.Actors.Consumers;
using Kv.Actors.Events;

namespace Kv.Client.Akka;

/// <summary>The end of a stream that begins with <see cref="KvSource.Consume"/>.</summary>
public static class KvSink
{
    /// <summary>The weight of a change besides its bytes. It limits a batch to 1,024 changes.</summary>
    private const int ChangeBytes = IEventStore.ReadBytes / 1024;

    /// <summary>Passes each change to a handler, and commits the handler's writes together with the consumer's position.</summary>
    /// <remarks>
    /// Every change must reach the sink, in order. The changes that arrive during one commit form the next. If the handler throws or the store refuses its
    /// writes, all earlier changes are committed, and the stream fails with a <see cref="KvException"/> that names the change.
    /// </remarks>
    /// <returns>A sink whose task ends when another instance of the consumer can take over.</returns>
    /// <example><code>
    /// await KvSource.Consume(kv, "archive", KvRange.Prefix("orders/"))
    ///     .RunWith(KvSink.Commit((change, context) => context.Put($"archive/{change.Revision}/{change.Key}", change.Value)), system);
    /// </code></example>
    public static Sink<KvConsumerChange, Task> Commit(Func<KvConsumerChange, KvConsumerContext, Task> handler) => Commit(static change => change, handler);

    /// <inheritdoc cref="Commit(Func{KvConsumerChange, KvConsumerContext, Task})"/>
    public static Sink<KvConsumerChange, Task> Commit(Action<KvConsumerChange, KvConsumerContext> handler) => Commit(static change => change, handler);

    /// <summary>Commits elements that earlier stages have made of the changes, one of each.</summary>
    /// <param name="changeOf">Returns the change that an element was made of.</param>
    /// <param name="handler">Gets one element at a time.</param>
    /// <inheritdoc cref="Commit(Func{KvConsumerChange, KvConsumerContext, Task})" path="/*[self::remarks or self::returns]"/>
    /// <example><code>
    /// await KvSource.Consume(kv, "invoices", KvRange.Prefix("orders/"))
    ///     .SelectAsync(8, async order => (Order: order, Text: await File.ReadAllTextAsync($"{order.Revision}.txt")))
    ///     .RunWith(
    ///         KvSink.Commit&lt;(KvConsumerChange Order, string Text)>(
    ///             invoice => invoice.Order, (invoice, context) => context.Put($"invoices/{invoice.Order.Key}", invoice.Text)),
    ///         system);
    /// </code></example>
    public static Sink<T, Task> Commit<T>(Func<T, KvConsumerChange> changeOf, Func<T, KvConsumerContext, Task> handler)
    {
        ArgumentNullException.ThrowIfNull(changeOf);
        ArgumentNullException.ThrowIfNull(handler);
        return Flow.Setup((_, _) => new Committer<T>(changeOf, handler).CreateFlow())
            .ToMaterialized(Sink.Ignore<int>(), static (started, _) => started.Unwrap());
    }

    /// <inheritdoc cref="Commit{T}(Func{T, KvConsumerChange}, Func{T, KvConsumerContext, Task})"/>
    public static Sink<T, Task> Commit<T>(Func<T, KvConsumerChange> changeOf, Action<T, KvConsumerContext> handler)
    {
        ArgumentNullException.ThrowIfNull(handler);
        return Commit(changeOf, HandleAsync);

        Task HandleAsync(T element, KvConsumerContext context)
        {
            handler(element, context);
            return Task.CompletedTask;
        }
    }

    /// <summary>The state of one materialization. Several sources may lead to it, such as those of a <c>RestartSource</c>.</summary>
    private sealed class Committer<T>(Func<T, KvConsumerChange> changeOf, Func<T, KvConsumerContext, Task> handler)
    {
        private readonly HashSet<StreamConsumer> _sources = [];

        /// <summary>A supervision strategy that resumes would skip changes, so it is ignored.</summary>
        public Flow<T, int, Task> CreateFlow() => Flow.Create<T>()
            .Select(Attach)
            .BatchWeighted(IEventStore.ReadBytes, WeightOf, static first => new List<Element> { first }, Append)
            .SelectAsync(1, batch => Task.Run(() => HandleAsync(batch)))
            .WithAttributes(ActorAttributes.CreateSupervisionStrategy(Deciders.StoppingDecider))
            .WatchTermination((_, stream) => EndAsync(stream));

        private static long WeightOf(Element element) => ChangeBytes + element.Change.Key.Length + element.Change.Value.Length;

        private static List<Element> Append(List<Element> batch, Element element)
        {
            batch.Add(element);
            return batch;
        }

        private Element Attach(T value)
        {
            var change = changeOf(value);
            change.Source.Arrived();
            lock (_sources)
            {
                if (_sources.Add(change.Source))
                {
                    _sources.RemoveWhere(static source => source.HasEnded);
                }
            }

            return new Element(change, value);
        }

        private async Task<int> HandleAsync(List<Element> batch)
        {
            try
            {
                foreach (var (change, value) in batch)
                {
                    await change.Consumed.Run.Batch.HandleAsync(change.Consumed, context => handler(value, new KvConsumerContext(context)))
                        .ConfigureAwait(false);
                }

                foreach (var run in batch.Select(static element => element.Change.Consumed.Run).Distinct())
                {
                    await run.Batch.CommitAsync().ConfigureAwait(false);
                }

                batch.ForEach(static element => element.Change.Source.Handled());
                return batch.Count;
            }
            catch (ConsumerException failure)
            {
                throw StreamConsumer.Translate(failure);
            }
        }

        private async Task EndAsync(Task stream)
        {
            await stream.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            Task[] stopped;
            lock (_sources)
            {
                stopped = [.. _sources.Select(static source => source.StopAsync())];
            }

            await Task.WhenAll(stopped).ConfigureAwait(false);
            await stream.ConfigureAwait(false);
        }

        private readonly record struct Element(KvConsumerChange Change, T Value);
    }
}
