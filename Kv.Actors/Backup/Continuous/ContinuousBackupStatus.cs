using Kv.Actors.ContinuousBackups;

namespace Kv.Actors.ContinuousBackup;

/// <summary>The state of the continuous backup, as one member sees it.</summary>
/// <param name="Location">The member's timeline, or the bucket or directory until that is known.</param>
/// <param name="Newest">The newest state that is uploaded completely; null while there is none.</param>
/// <param name="Lag">The age of the oldest write that cannot be restored yet; zero if all can.</param>
/// <param name="Error">Why the member cannot list, upload or restore at present; null if it can.</param>
internal sealed record ContinuousBackupStatus(string Location, BackupPosition? Newest, TimeSpan Lag, string? Error)
{
    /// <summary>The newest point that was read back; null while there is none.</summary>
    public VerifiedPoint? Verified { get; init; }

    /// <summary>The time since that point last had all writes; the time since 1970 without one.</summary>
    public TimeSpan VerifiedAge { get; init; }

    /// <summary>The sequence number of the newest check that the member knows; 0 for none.</summary>
    public ulong Check { get; init; }

    /// <summary>Why this member's last attempt to delete expired objects has failed; null if it has not.</summary>
    public string? NotDeleted { get; init; }

    /// <summary>A sentence for each member that has another location or key.</summary>
    public IReadOnlyList<string> Disagreements { get; init; } = [];
}

/// <summary>The failures of the continuous backup on one member. The parameters are those of <see cref="ContinuousBackupStatus"/>.</summary>
internal sealed record BackupFailures(string? Error, string? NotDeleted);
