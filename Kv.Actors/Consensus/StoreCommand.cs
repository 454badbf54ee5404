using Kv.Actors.Raft;
using Kv.Actors.Snapshots;

namespace Kv.Actors.Replication;

/// <summary>The messages that <see cref="StoreActor"/> accepts.</summary>
internal abstract record StoreCommand
{
    private StoreCommand()
    {
    }

    /// <summary>Start from a checkpoint's state instead of an empty store.</summary>
    public sealed record Restore(IRecoveredCheckpoint Checkpoint) : StoreCommand;

    /// <summary>Replace the state by a received snapshot.</summary>
    /// <param name="Meta">The snapshot's metadata.</param>
    /// <param name="Loader">The state that was loaded during the transfer; null if the file was already on disk.</param>
    public sealed record Install(SnapshotMeta Meta, IncrementalSnapshotLoader? Loader = null) : StoreCommand
    {
        /// <summary>Whether the snapshot comes from the log that is being read.</summary>
        public bool IsRecovery { get; init; }
    }

    /// <summary>Apply committed entries, in order, each exactly once.</summary>
    /// <param name="Entries">At least one.</param>
    /// <param name="Term">This member's term, for the answers' headers.</param>
    public sealed record Apply(LogSlice Entries, ulong Term) : StoreCommand
    {
        /// <summary>Whether the node is still reading its log. The Raft actor then reads the progress from the published state and needs no report.</summary>
        public bool IsRecovery { get; init; }
    }

    /// <summary>The log has been read: report what was applied meanwhile.</summary>
    /// <param name="Committed">The last entry that was committed before this start, as far as the log says.</param>
    public sealed record Recovered(ulong Committed) : StoreCommand;

    /// <summary>Leadership has changed: leases expire only on the leader.</summary>
    public sealed record LeaderChanged(bool IsLeader, ulong Term) : StoreCommand;

    /// <summary>Do the next step of a compaction; sent by the store to itself.</summary>
    public sealed record CompactStep : StoreCommand
    {
        public static readonly CompactStep Instance = new();
    }
}
