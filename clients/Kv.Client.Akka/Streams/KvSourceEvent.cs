namespace Kv.Client.Akka;

/// <summary>An element of a <see cref="KvSource"/>.</summary>
/// <example><code>
/// var prices = new Dictionary&lt;KvBytes, KvEntry&gt;();
/// await KvSource.Watch(kv, KvRange.Prefix("prices/"), new KvSourceOptions { IncludeExisting = true, IncludePrevious = true }).RunForeach(
///     change =>
///     {
///         switch (change.Kind)
///         {
///             case KvSourceEventKind.Reset: prices.Clear(); break;
///             case KvSourceEventKind.Put: prices[change.Key] = change.Entry; Console.WriteLine($"{change.Previous?.Value} to {change.Value}"); break;
///             case KvSourceEventKind.Delete: prices.Remove(change.Key); break;
///             case KvSourceEventKind.Progress: Console.WriteLine($"up to date at {change.Offset}"); break;
///         }
///     },
///     system);
/// </code></example>
public sealed class KvSourceEvent
{
    internal KvSourceEvent(KvSourceEventKind kind, KvOffset offset, KvEntry? entry = null, KvEntry? previous = null) =>
        (Kind, Offset, Entry, Previous) = (kind, offset, entry ?? KvEntry.None, previous);

    /// <summary>A put, a delete, a reset or progress.</summary>
    public KvSourceEventKind Kind { get; }

    /// <summary>The position after this element.</summary>
    public KvOffset Offset { get; }

    /// <summary>The entry after the change. For a delete it has only the key and revision; for a reset and for progress it is empty.</summary>
    public KvEntry Entry { get; }

    /// <summary>The key; empty for a reset and for progress.</summary>
    public KvBytes Key => Entry.Key;

    /// <summary>The value after a put; otherwise empty.</summary>
    public KvBytes Value => Entry.Value;

    /// <summary>The entry before the change, if <see cref="KvSourceOptions.IncludePrevious"/> asked for it and there was one. Listings have none.</summary>
    public KvEntry? Previous { get; }

    /// <summary>Kind, key and value as text.</summary>
    public override string ToString() => Kind switch
    {
        KvSourceEventKind.Put => $"Put {Entry}",
        KvSourceEventKind.Delete => $"Delete {Key}",
        _ => $"{Kind} at {Offset.Revision}",
    };
}

/// <summary>Kinds of elements of a <see cref="KvSource"/>.</summary>
public enum KvSourceEventKind
{
    /// <summary>A key was written, or is part of a listing.</summary>
    Put,

    /// <summary>A key was deleted, or its lease ended.</summary>
    Delete,

    /// <summary>A listing begins: discard what you know of the range. One put for each entry follows, in key order, and then <see cref="Progress"/>.</summary>
    Reset,

    /// <summary>Only the offset has moved: a listing has ended, the watch has started without an offset, or the store has changed outside the range.</summary>
    Progress,
}
