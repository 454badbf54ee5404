namespace Kv.Actors.Watch;

/// <summary>State of a watcher.</summary>
public enum WatchState : byte
{
    /// <summary>Synced: the hub pushes events to it.</summary>
    Synced,

    /// <summary>Unsynced: reads history whenever the client reads.</summary>
    Unsynced,

    /// <summary>Has read all of the history and asked the hub to push the rest.</summary>
    Joining,

    /// <summary>Ended by a compaction. Its id stays taken until the client cancels it.</summary>
    Compacted,

    /// <summary>Cancelled.</summary>
    Closed,
}

/// <summary>One watcher of one stream: its specification, and the next revision it needs.</summary>
/// <remarks>
/// Its stream owns it. The hub, on another thread, uses it as an identifier: it reads only <see cref="Spec"/>, which never changes, and keeps its own data in
/// <see cref="HubMark"/>, which the stream never touches.
/// <code>
///  create, start in the past           caught up
///  ─────────────────────────► Unsynced ───────────────► Joining
///                                ▲                         │ hub: joined at revision R;
///                                │ queue full at           │ (next .. R] is read at once
///                                │ revision r: next = r    ▼
///                                └────────────────────── Synced
/// </code>
/// </remarks>
public sealed class WatchCursor
{
    internal WatchCursor(long id, WatchSpec spec, long next, WatchState state)
    {
        Id = id;
        Spec = spec;
        Next = next;
        State = state;
    }

    /// <summary>The watcher's id on its stream.</summary>
    public long Id { get; }

    /// <summary>The client's specification.</summary>
    public WatchSpec Spec { get; }

    /// <summary>The watcher's state.</summary>
    public WatchState State { get; internal set; }

    /// <summary>The first revision whose events are not sent yet. May lag for a synced watcher without recent events.</summary>
    public long Next { get; private set; }

    /// <summary>Whether an event was sent since the last progress tick.</summary>
    internal bool SawEvent { get; set; }

    /// <summary>Whether the hub knows this watcher.</summary>
    internal bool KnownToHub { get; set; }

    /// <summary>Events found by the current pass through history; null outside one.</summary>
    internal List<EventRef>? Found { get; set; }

    /// <summary>Data that the hub attaches to the watcher.</summary>
    internal object? HubMark { get; set; }

    /// <summary>
    /// Whether the events of a revision were sent before. They come again where a push and a pass through history overlap, and must not reach the client twice.
    /// </summary>
    internal bool HasSent(long revision) => revision < Next;

    /// <summary>Records that everything below a revision is sent.</summary>
    internal void AdvanceTo(long next) => Next = Math.Max(Next, next);
}
