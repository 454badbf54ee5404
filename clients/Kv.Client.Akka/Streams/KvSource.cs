using Akka;
using Akka.Streams.Dsl;
using Kv.Client.Connections;

namespace Kv.Client.Akka;

/// <summary>Watches as Akka.Streams sources.</summary>
public static class KvSource
{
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
        return Source.From(() => new OffsetWatch(connection, range, options).RunAsync(CancellationToken.None)).Named("kvWatch");
    }
}
