namespace Kv.Actors.Settings;

/// <summary>Scheduled backups: <c>kv.backup</c>.</summary>
public sealed record BackupSettings
{
    /// <summary>No backups.</summary>
    public static BackupSettings None { get; } = new();

    /// <summary>The backup directory; empty for no backups.</summary>
    public string Directory { get; init; } = "";

    /// <summary>Time between two backups. They are written at multiples of the interval, so daily backups are written at midnight UTC.</summary>
    public TimeSpan Interval { get; init; } = TimeSpan.FromDays(1);

    /// <summary>Number of backups to keep; 0 keeps all.</summary>
    public int Keep { get; init; }

    /// <summary>Age at which a backup is deleted; zero is never.</summary>
    public TimeSpan KeepFor { get; init; }
}
