namespace Kv.Actors.Backups;

/// <summary>The result of one poll of the backup directory.</summary>
internal sealed record BackupResult
{
    /// <summary>The newest good backup of the member's lineage; null without any.</summary>
    public StoredBackup? Newest { get; init; }

    /// <summary>See <see cref="BackupSchedule.Age"/>.</summary>
    public TimeSpan? Age { get; init; }

    /// <summary>The backup that was written now; null for none.</summary>
    public StoredBackup? Written { get; init; }

    /// <summary>Why writing the backup or reading the directory failed; null if nothing failed.</summary>
    public string? Failure { get; init; }

    /// <summary>Why outdated backups could not be deleted after a new one was written; null if they were deleted.</summary>
    public string? NotDeleted { get; init; }

    /// <summary>The histories of this cluster that the member does not descend from; null if the directory could not be read.</summary>
    public IReadOnlyList<BackupHistory>? Unrelated { get; init; }

    /// <summary>The member's files that are known to be damaged, or need another key; null if the directory could not be read.</summary>
    public IReadOnlyList<BackupCatalog.Entry>? Damaged { get; init; }
}
