using Akka;
using Akka.Event;
using Akka.Streams.Dsl;
using Kv.Actors.Consumers;
using Kv.Client.Connections;

namespace Kv.Client.Akka;

/// <summary>Consumers and watches as Akka.Streams sources.</summary>
public static class KvSource
{
    /// <summary>Emits the changes of a range in order, from the stored position of a named consumer. End the stream with <see cref="KvSink"/>.</summary>
    /// <remarks>
    /// Of all instances with one name, in any process, one is active; the others wait. The source survives the loss of members, and never completes. After a
    /// crash, a takeover or a conflict, it emits the uncommitted changes again. If it has missed changes, it fails with <see cref="KvCompactedException"/>.
    /// </remarks>
    /// <param name="client">The cluster.</param>
    /// <param name="name">Identifies the position. It has at most 128 bytes, and no slash.</param>
    /// <param name="range">The keys.</param>
    /// <param name="options">Whether the consumer gets listings.</param>
    /// <exception cref="ArgumentException">The name is invalid, or the range has no key.</exception>
    /// <example><code>
    /// await KvSource.Consume(kv, "shipping", KvRange.Prefix("orders/")).RunWith(KvSink.Commit((order, _) => Console.WriteLine(order)), system);
    /// </code></example>
    public static Source<KvConsumerChange, NotUsed> Consume(KvClient client, string name, KvRange range, KvConsumerOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(client);
        if (range.Start.Length == 0 || !range.Contains(range.Start))
        {
            throw new ArgumentException("The range has no key.", nameof(range));
        }

        var keys = new ConsumerKeys(name);
        var consumed = new ConsumedRange(range.Start.Span.ToArray(), range.End.Span.ToArray());
        return Create(client, "kvConsumer", log =>
        {
            var definition = new ConsumerDefinition(keys, consumed, new ClientConsumerStore(client), text => log.Warning("{0}", text))
            {
                IncludeExisting = options?.IncludeExisting ?? false,
                ListAfterGap = options?.ListAfterGap ?? false,
            };
            return Source.From(() => new StreamConsumer(definition).ReadAsync(CancellationToken.None))
                .SelectMany(static page => page)
                .Where(static change => change.Consumed.Run.IsActive);
        });
    }

    /// <summary>Emits the changes of a key or a range, in order and each once. The source survives the loss of members, and never completes.</summary>
    /// <remarks>
    /// Each materialization is a separate watch, which starts at the first demand and is read only as fast as there is demand. The stream fails with
    /// <see cref="KvException"/> if the user may not read the range, and with <see cref="ObjectDisposedException"/> if the client is disposed.
    /// </remarks>
    /// <exception cref="ArgumentException">The offset is from a source of another range.</exception>
    /// <example><code>
    /// var from = File.Exists("offset") ? KvOffset.Parse(File.ReadAllText("offset")) : null;
    /// await KvSource.Watch(kv, KvRange.Prefix("orders/"), new KvSourceOptions { From = from, IncludeExisting = true })
    ///     .SelectAsync(1, async change =>
    ///     {
    ///         await WorkAsync();
    ///         return change.Offset;
    ///     })
    ///     .RunForeach(offset => File.WriteAllText("offset", offset.ToString()), system);
    /// </code></example>
    public static Source<KvSourceEvent, NotUsed> Watch(KvClient client, KvRange range, KvSourceOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(client);
        options ??= new KvSourceOptions();
        if (options.From is { Key: { Length: > 0 } key } && !range.Contains(key))
        {
            throw new ArgumentException($"The offset is from a source of another range: its key {KeyAccess.Quote(key)} is not in {range}.", nameof(options));
        }

        var connection = client.Connection;
        return Create(client, "kvWatch", _ => Source.From(() => new OffsetWatch(connection, range, options).RunAsync(CancellationToken.None)));
    }

    /// <summary>Creates a source whose client logs through the stream's actor system, unless it has a logger.</summary>
    private static Source<T, NotUsed> Create<T>(KvClient client, string name, Func<ILoggingAdapter, Source<T, NotUsed>> create) =>
        Source.Setup((materializer, _) => create(SystemLogger.Attach(client, materializer.System)))
            .MapMaterializedValue(static _ => NotUsed.Instance)
            .Named(name);
}
