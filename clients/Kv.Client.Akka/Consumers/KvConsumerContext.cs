using Kv.Actors.Consumers;

namespace Kv.Client.Akka;

/// <summary>A handler's access to the store. Its writes commit together with the consumer's position, or not at all.</summary>
/// <remarks>Use it only until the handler's task has completed.</remarks>
/// <example><code>
/// await KvSource.Consume(kv, "count", KvRange.Prefix("orders/")).RunWith(KvSink.Commit(async (change, context) =>
/// {
///     var count = await context.GetAsync("order-count") is { } stored ? long.Parse(stored.Span) : 0;
///     context.Put("order-count", $"{count + 1}");
///     context.Delete($"open/{change.Key}");
///     await File.AppendAllTextAsync("orders.txt", $"{change}\n", context.CancellationToken);
/// }), system);
/// </code></example>
public sealed class KvConsumerContext
{
    private readonly ChangeContext _context;

    internal KvConsumerContext(ChangeContext context) => _context = context;

    /// <summary>Cancelled when the change can no longer be committed here, for example because another instance has taken over.</summary>
    public CancellationToken CancellationToken => _context.Ended;

    /// <summary>Reads a key, with all earlier writes of the consumer; null if it does not exist.</summary>
    /// <remarks>If another client writes the key before the commit, the change is handled again.</remarks>
    public async Task<KvBytes?> GetAsync(KvBytes key) => await _context.GetAsync(key.Span.ToArray()) is { } value ? new KvBytes(value) : default(KvBytes?);

    /// <summary>Sets a key.</summary>
    public void Put(KvBytes key, KvBytes value) => _context.Put(key.Span.ToArray(), value.Span.ToArray());

    /// <summary>Deletes a key if it exists, or all keys of a range.</summary>
    public void Delete(KvRange range) => _context.Delete(range.Start.Span.ToArray(), range.End.Span.ToArray());
}
