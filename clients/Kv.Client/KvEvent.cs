using Kv.Actors.Protos.Mvccpb;

namespace Kv.Client;

/// <summary>A change that a watch reports.</summary>
/// <example><code>
/// await foreach (var change in kv.WatchAsync(KvRange.Prefix("config/"), new KvWatchOptions { IncludePrevious = true }))
/// {
///     Console.WriteLine(change.Kind switch
///     {
///         KvEventKind.Put => $"{change.Key}: {change.Previous?.Value} became {change.Value}, its version {change.Entry.Version}",
///         KvEventKind.Delete => $"{change.Key} was deleted at revision {change.Revision}",
///         _ => "what follows is all there is",
///     });
/// }
/// </code></example>
public sealed class KvEvent
{
    internal KvEvent(Event proto)
        : this(
            proto.Type == Event.Types.EventType.Put ? KvEventKind.Put : KvEventKind.Delete, new KvEntry(proto.Kv),
            proto.Kv.ModRevision, proto.PrevKv is null ? null : new KvEntry(proto.PrevKv))
    {
    }

    internal KvEvent(KvEventKind kind, KvEntry entry, long revision, KvEntry? previous = null) =>
        (Kind, Entry, Revision, Previous) = (kind, entry, revision, previous);

    /// <summary>A put, a delete or a reset.</summary>
    public KvEventKind Kind { get; }

    /// <summary>The entry after the change. For a delete it has only the key and revision; for a reset it is empty.</summary>
    public KvEntry Entry { get; }

    /// <summary>The key; empty for a reset.</summary>
    public KvBytes Key => Entry.Key;

    /// <summary>The value after the change; empty for a delete.</summary>
    public KvBytes Value => Entry.Value;

    /// <summary>The revision of the change.</summary>
    public long Revision { get; }

    /// <summary>The entry before the change, if <see cref="KvWatchOptions.IncludePrevious"/> asked for it and there was one.</summary>
    public KvEntry? Previous { get; }

    /// <summary>Kind, key and value as text.</summary>
    public override string ToString() => Kind switch
    {
        KvEventKind.Put => $"Put {Entry}",
        KvEventKind.Delete => $"Delete {Key}",
        _ => $"Reset at {Revision}",
    };
}

/// <summary>Kinds of events.</summary>
public enum KvEventKind
{
    /// <summary>A key was written.</summary>
    Put,

    /// <summary>A key was deleted, or its lease ended.</summary>
    Delete,

    /// <summary>The content of the range is sent again: discard what you know of it. One put for each current entry follows.</summary>
    Reset,
}
