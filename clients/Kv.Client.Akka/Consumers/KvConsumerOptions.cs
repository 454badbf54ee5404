namespace Kv.Client.Akka;

/// <summary>Options of a consumer. By default it gets every change, and stops if it has missed one.</summary>
/// <example><code>
/// var options = new KvConsumerOptions { IncludeExisting = true, ListAfterGap = true };
/// await KvSource.Consume(kv, "copy", KvRange.Prefix("orders/"), options).RunWith(KvSink.Commit((change, context) =>
/// {
///     switch (change.Kind)
///     {
///         case KvConsumerChangeKind.Put or KvConsumerChangeKind.Listed: context.Put($"copy/{change.Key}", change.Value); break;
///         case KvConsumerChangeKind.Delete: context.Delete($"copy/{change.Key}"); break;
///         case KvConsumerChangeKind.Reset: context.Delete(KvRange.Prefix("copy/")); break;
///     }
/// }), system);
/// </code></example>
public sealed record KvConsumerOptions
{
    /// <summary>Whether a new consumer begins with a listing of its range. Otherwise it begins with the oldest change in the store's history.</summary>
    public bool IncludeExisting { get; init; }

    /// <summary>Whether the consumer continues with a listing when it has missed changes, after a compaction. Otherwise it stops.</summary>
    public bool ListAfterGap { get; init; }
}
