using Kv.Actors.ContinuousBackups;

namespace Kv.Actors.ContinuousBackup;

/// <summary>The state of the continuous backup, as one member sees it.</summary>
/// <param name="Location">The member's timeline, or the bucket or directory until that is known.</param>
/// <param name="Newest">The newest state that can be restored; null while there is none.</param>
/// <param name="Lag">The age of the oldest write that cannot be restored yet; zero if all can.</param>
/// <param name="Error">Why the member cannot list or upload at present; null if it can.</param>
internal sealed record ContinuousBackupStatus(string Location, BackupPosition? Newest, TimeSpan Lag, string? Error);
