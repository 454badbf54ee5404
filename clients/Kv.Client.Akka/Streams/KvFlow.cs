using Akka;
using Akka.Streams.Dsl;

namespace Kv.Client.Akka;

/// <summary>Writes as Akka.Streams flows.</summary>
public static class KvFlow
{
    /// <summary>Applies the puts and deletes of each element exactly once, in order, and then emits the element.</summary>
    /// <remarks>
    /// The elements that arrive during one transaction form the next, so a single element never waits for others. An element that changes a key of the
    /// same batch again starts a new transaction. The flow waits while the store is unreachable. If the store refuses an element, all earlier elements
    /// are emitted, no later element is written, and the stream fails with the <see cref="KvException"/>. If the outcome of a transaction stays unknown for
    /// a minute, the stream fails with <see cref="KvUnavailableException"/>. The user needs the permission for <see cref="KvClientOptions.MarkerPrefix"/>.
    /// </remarks>
    /// <param name="client">The cluster.</param>
    /// <param name="operations">Returns the puts and deletes of an element, which are applied atomically. There may be none.</param>
    /// <param name="checkpoint">Returns a put that records progress. Each transaction contains this put for its last element. Null for none.</param>
    /// <param name="options">Limits of a transaction. An element that exceeds them is sent alone.</param>
    /// <exception cref="ArgumentOutOfRangeException">A limit is too low.</exception>
    /// <example><code>
    /// // Copies each put exactly once, because the offset is stored in the same transaction as the copies.
    /// // The archive keeps deleted orders. For an exact copy, also handle Delete and Reset.
    /// var from = await kv.GetAsync("offsets/archive") is { } stored ? KvOffset.Parse(stored.Value.ToString()) : null;
    /// await KvSource.Watch(kv, KvRange.Prefix("orders/"), new KvSourceOptions { From = from, IncludeExisting = true })
    ///     .Via(KvFlow.Write&lt;KvSourceEvent&gt;(
    ///         kv, change => change.Kind == KvSourceEventKind.Put ? [KvOperation.Put($"archive/{change.Key}", change.Value)] : [],
    ///         checkpoint: change => KvOperation.Put("offsets/archive", change.Offset.ToString())))
    ///     .RunWith(Sink.Ignore&lt;KvWritten&lt;KvSourceEvent&gt;&gt;(), system);
    /// </code></example>
    public static Flow<T, KvWritten<T>, NotUsed> Write<T>(
        KvClient client, Func<T, IEnumerable<KvOperation>> operations, Func<T, KvOperation>? checkpoint = null, KvFlowOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(client);
        ArgumentNullException.ThrowIfNull(operations);
        options ??= new KvFlowOptions();
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(options.MaxOperations, WriteQueue<T>.ReservedOperations);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.MaxBytes, 2 * WriteQueue<T>.ReservedBytes);
        return Flow.FromGraph(new WriteStage<T>(client, operations, checkpoint, options));
    }
}
