using System.Collections;

namespace Kv.Client;

/// <summary>Events of one or more complete transactions, in order, or the whole content of the range.</summary>
/// <example><code>
/// var (settings, seen) = (new Dictionary&lt;KvBytes, KvBytes>(), 0L);
/// await foreach (var batch in kv.WatchBatchesAsync(KvRange.Prefix("config/"), new KvWatchOptions { IncludeExisting = true }))
/// {
///     if (batch.IsReset) { settings.Clear(); }
///     foreach (var change in batch)
///     {
///         if (change.Kind == KvEventKind.Put) { settings[change.Key] = change.Value; } else { settings.Remove(change.Key); }
///     }
///
///     seen = batch.Revision;                               // batches are complete transactions, so the dictionary equals the store at this revision
/// }
/// </code></example>
public sealed class KvEventBatch : IReadOnlyList<KvEvent>
{
    private readonly KvEvent[] _events;

    internal KvEventBatch(KvEvent[] events, long revision, bool isReset) => (_events, Revision, IsReset) = (events, revision, isReset);

    /// <summary>The store's revision after the batch. To resume after this batch, start a watch at this revision plus one.</summary>
    public long Revision { get; }

    /// <summary>Whether the batch has the whole content of the range instead of changes: discard what you know of the range.</summary>
    public bool IsReset { get; }

    /// <inheritdoc/>
    public int Count => _events.Length;

    /// <inheritdoc/>
    public KvEvent this[int index] => _events[index];

    /// <inheritdoc/>
    public IEnumerator<KvEvent> GetEnumerator() => ((IEnumerable<KvEvent>)_events).GetEnumerator();

    /// <inheritdoc/>
    IEnumerator IEnumerable.GetEnumerator() => _events.GetEnumerator();
}
