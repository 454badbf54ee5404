namespace Kv.Simulation.Faults;

/// <summary>The points on the way of a write at which <see cref="PowerCuts"/> aims.</summary>
internal enum WriteStage
{
    /// <summary>A member has begun to write its log, and waits for the disk.</summary>
    LogWriteBegun,

    /// <summary>A member syncs its log. Any part of the write may survive.</summary>
    LogSync,

    /// <summary>A member's sync has completed, and the member has not acted on it yet.</summary>
    LogSynced,

    /// <summary>A leader has sent entries.</summary>
    EntrySent,

    /// <summary>A follower has acknowledged entries.</summary>
    EntryAcknowledged,

    /// <summary>A member has applied entries.</summary>
    EntryApplied,

    /// <summary>A member has answered a client's write.</summary>
    WriteAnswered,

    /// <summary>A member has answered a client's linearizable read.</summary>
    ReadAnswered,

    /// <summary>A member writes a checkpoint's temporary file.</summary>
    CheckpointWrite,

    /// <summary>A checkpoint has got its final name, and its directory is not synced yet.</summary>
    CheckpointRenamed,

    /// <summary>A checkpoint is durable, and the member has not acted on it yet.</summary>
    CheckpointStored,
}
