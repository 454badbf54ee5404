namespace Kv.Actors.Watch;

/// <summary>Kinds of watch responses.</summary>
public enum WatchResponseKind : byte
{
    /// <summary>The watcher was created.</summary>
    Created,

    /// <summary>The watcher was not created; the id is -1 and there is a reason.</summary>
    Refused,

    /// <summary>One or more events.</summary>
    Events,

    /// <summary>The watcher ended: the client cancelled it, or may not read its keys any more, in which case there is a reason.</summary>
    Canceled,

    /// <summary>The watcher ended: the revision it needs is compacted.</summary>
    Compacted,

    /// <summary>A progress notification: all events up to the revision were sent. The id is -1 when that holds for the whole stream.</summary>
    Progress,
}

/// <summary>One <c>etcdserverpb.WatchResponse</c> before it is encoded: 40 bytes and references to shared batches, whatever its size.</summary>
/// <remarks>Source: docs/reference/semantics/watch.md §2.</remarks>
public readonly struct WatchResponse
{
    private readonly object? _payload;                     // EventBatch: all of it; EventRun: From and Count of it; string: a reason
    private readonly long _number;

    private WatchResponse(WatchResponseKind kind, long watchId, long number, object? payload = null)
    {
        Kind = kind;
        WatchId = watchId;
        _number = number;
        _payload = payload;
    }

    private WatchResponse(long watchId, long revision, object events, int from, int count, bool prevKv, bool fragment)
        : this(WatchResponseKind.Events, watchId, revision, events)
    {
        From = from;
        Count = count;
        PrevKv = prevKv;
        IsFragment = fragment;
    }

    /// <summary>The kind of the response.</summary>
    public WatchResponseKind Kind { get; }

    /// <summary>Whether more fragments of the same response follow.</summary>
    public bool IsFragment { get; }

    /// <summary>Whether events carry the key's previous version.</summary>
    public bool PrevKv { get; }

    /// <summary>Number of events.</summary>
    public int Count { get; }

    /// <summary>The watcher's id; -1 for refusals and for progress of the whole stream.</summary>
    public long WatchId { get; }

    /// <summary>The header's revision; 0 when compacted.</summary>
    public long Revision => Kind == WatchResponseKind.Compacted ? 0 : _number;

    /// <summary>The compact revision that ended the watcher; 0 otherwise.</summary>
    public long CompactRevision => Kind == WatchResponseKind.Compacted ? _number : 0;

    /// <summary>The reason why the watcher was refused or ended; empty otherwise.</summary>
    public string CancelReason => _payload as string ?? "";

    /// <summary>Whether <c>created</c> is set.</summary>
    public bool IsCreated => Kind is WatchResponseKind.Created or WatchResponseKind.Refused;

    /// <summary>Whether <c>canceled</c> is set.</summary>
    public bool IsCanceled => Kind is WatchResponseKind.Refused or WatchResponseKind.Canceled or WatchResponseKind.Compacted;

    /// <summary>The batch, if the response has exactly its events.</summary>
    internal EventBatch? WholeBatch => Count != 0 && _payload is EventBatch batch && batch.Count == Count ? batch : null;

    private int From { get; }

    /// <summary>An event of the response.</summary>
    public EventRef this[int index] =>
        _payload is EventRun run ? run.Events[From + index] : new EventRef((EventBatch)_payload!, From + index);

    /// <summary>Creates the response to a successful create request.</summary>
    public static WatchResponse Created(long watchId, long revision) => new(WatchResponseKind.Created, watchId, revision);

    /// <summary>Creates the response to a refused create request.</summary>
    public static WatchResponse Refused(string reason, long revision) => new(WatchResponseKind.Refused, -1, revision, reason);

    /// <summary>Creates the response to a cancel request.</summary>
    public static WatchResponse Canceled(long watchId, long revision) => new(WatchResponseKind.Canceled, watchId, revision);

    /// <summary>Creates the response that ends a watcher whose user may not read its keys any more.</summary>
    public static WatchResponse Denied(long watchId, string reason, long revision) => new(WatchResponseKind.Canceled, watchId, revision, reason);

    /// <summary>Creates the response that ends a watcher whose next revision is compacted.</summary>
    public static WatchResponse Compacted(long watchId, long compactRevision) =>
        new(WatchResponseKind.Compacted, watchId, compactRevision);

    /// <summary>Creates the response of a compaction, with a reason if the revision is unavailable for another cause.</summary>
    internal static WatchResponse Compacted(long watchId, long compactRevision, string? reason) =>
        new(WatchResponseKind.Compacted, watchId, compactRevision, reason);

    /// <summary>Creates a progress response: everything up to <paramref name="revision"/> was sent.</summary>
    public static WatchResponse Progress(long watchId, long revision) => new(WatchResponseKind.Progress, watchId, revision);

    /// <summary>Creates a response with all events of one batch.</summary>
    public static WatchResponse Events(long watchId, long revision, EventBatch batch, bool prevKv)
    {
        ArgumentNullException.ThrowIfNull(batch);
        return new(watchId, revision, batch, 0, batch.Count, prevKv, fragment: false);
    }

    /// <summary>Creates a response with some events of one batch.</summary>
    /// <param name="watchId">The watcher's id.</param>
    /// <param name="revision">The header's revision.</param>
    /// <param name="selected">The indexes of the events, ascending; at least one. Copied unless they are consecutive.</param>
    /// <param name="prevKv">Whether events carry the key's previous version.</param>
    internal static WatchResponse Events(long watchId, long revision, EventBatch batch, ReadOnlySpan<int> selected, bool prevKv)
    {
        if (selected[^1] - selected[0] == selected.Length - 1)
        {
            return new(watchId, revision, batch, selected[0], selected.Length, prevKv, fragment: false);
        }

        var events = new EventRef[selected.Length];
        for (var i = 0; i < events.Length; i++)
        {
            events[i] = new EventRef(batch, selected[i]);
        }

        return Events(watchId, revision, new EventRun(events), prevKv);
    }

    /// <summary>Creates a response with the events of a run.</summary>
    public static WatchResponse Events(long watchId, long revision, EventRun run, bool prevKv)
    {
        ArgumentNullException.ThrowIfNull(run);
        return new(watchId, revision, run, 0, run.Events.Length, prevKv, fragment: false);
    }

    /// <summary>Creates a response with a part of the events, as a fragment or as the last one.</summary>
    internal WatchResponse Part(int from, int count, bool fragment) => new(WatchId, _number, _payload!, From + from, count, PrevKv, fragment);
}

/// <summary>Responses that are ready together, in order: written one after another and flushed once.</summary>
/// <param name="Responses">At least one.</param>
public sealed record WatchResponseBatch(WatchResponse[] Responses);
