namespace Kv.Client.Akka;

/// <summary>Options of a <see cref="KvSource"/>.</summary>
/// <example><code>
/// // An audit trail must not skip changes, so it fails instead of starting again from a listing.
/// var changes = KvSource.Watch(kv, KvRange.Prefix("orders/"), new KvSourceOptions { From = KvOffset.Parse(text), FailOnLostHistory = true });
/// </code></example>
public sealed record KvSourceOptions
{
    /// <summary>The offset of the last element that was processed, from a source of the same range; null for the first run.</summary>
    public KvOffset? From { get; init; }

    /// <summary>Whether a source without <see cref="From"/> starts with a listing of the range. Otherwise it starts with the next change.</summary>
    public bool IncludeExisting { get; init; }

    /// <summary>Includes the previous entry in each change.</summary>
    public bool IncludePrevious { get; init; }

    /// <summary>
    /// Whether the source fails with <see cref="KvCompactedException"/> when the history after its offset is gone, because of a compaction or a restore.
    /// Otherwise it emits a <see cref="KvSourceEventKind.Reset"/> and lists the range.
    /// </summary>
    public bool FailOnLostHistory { get; init; }
}
