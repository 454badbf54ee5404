namespace Kv.Actors.Raft;

/// <summary>The events that the journal stores. It only ever appends; <see cref="RaftCore.Replay"/> rebuilds a node from them in order.</summary>
public abstract record RaftEvent
{
    private RaftEvent()
    {
    }

    /// <summary>
    /// Entries were appended. If the log already reaches the first of them, that one and everything after it are replaced, which
    /// cuts off a conflicting suffix.
    /// </summary>
    /// <param name="Entries">At least one.</param>
    /// <param name="State">Term, vote and commit as of this write; the commit never lies beyond the entries.</param>
    public sealed record Appended(LogSlice Entries, HardState State) : RaftEvent;

    /// <summary>Term or vote changed, or a membership change became committed, and there was nothing to append.</summary>
    public sealed record HardStateChanged(HardState State) : RaftEvent;

    /// <summary>A leader's snapshot has replaced the whole log; its bytes were stored before this event.</summary>
    public sealed record SnapshotInstalled(SnapshotMeta Meta, HardState State) : RaftEvent;

    /// <summary>
    /// A complete checkpoint, after which older events can be removed. The actor writes it from <see cref="RaftCore.Checkpoint"/>; it is never part of a
    /// <see cref="Ready"/>.
    /// </summary>
    /// <param name="Meta">The snapshot of the state machine that belongs to it.</param>
    /// <param name="State">Term, vote and commit.</param>
    /// <param name="Entries">The log after <paramref name="Meta"/>; may be empty.</param>
    public sealed record Checkpoint(SnapshotMeta Meta, HardState State, LogSlice Entries) : RaftEvent;
}
