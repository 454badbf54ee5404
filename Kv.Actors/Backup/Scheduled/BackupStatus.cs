namespace Kv.Actors.Node;

/// <summary>The state of scheduled backups after a poll of their directory.</summary>
/// <param name="At">When the newest good backup of the cluster's lineage was taken, by this member's clock as it is now; null while there is none.</param>
/// <param name="Bytes">Its size; null when it is not known.</param>
/// <param name="Error">Why the last backup failed; null if it did not.</param>
public sealed record BackupStatus(DateTimeOffset? At, string? Name, long? Bytes, string? Error)
{
    /// <summary>The revision of the newest good backup; null while there is none.</summary>
    internal long? Revision { get; init; }

    /// <summary>Why outdated backups were not deleted after the newest one was written; null if they were.</summary>
    internal string? NotDeleted { get; init; }
}
