using Akka.Configuration;
using Kv.Actors.Model;
using static Kv.Actors.Settings.SettingReader;

namespace Kv.Actors.Settings;

/// <summary>The continuous backup: <c>kv.backup.continuous</c>.</summary>
internal sealed record ContinuousBackupSettings
{
    /// <summary>The bucket or directory; empty for no continuous backup.</summary>
    public string To { get; init; } = "";

    /// <summary>The file with the encryption keys; empty for no encryption. Scheduled backups and restores use it too.</summary>
    public string KeyFile { get; init; } = "";

    /// <summary>The age of the oldest state that can be restored; zero keeps everything.</summary>
    public TimeSpan Retention { get; init; }

    /// <summary>Time between two uploads of changes.</summary>
    public TimeSpan UploadInterval { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>Longest time between two base backups, while the store changes.</summary>
    public TimeSpan BaseInterval { get; init; } = TimeSpan.FromHours(6);

    /// <summary>Memory for the changes that have not been uploaded yet.</summary>
    public long BufferBytes { get; init; } = 256 << 20;

    /// <summary>Longest time between two reads of an object that the newest point needs.</summary>
    public TimeSpan VerifyInterval { get; init; } = TimeSpan.FromHours(24);

    /// <summary>The limit of the downloads that verify the backup.</summary>
    public long VerifyBytesPerSecond { get; init; } = 8 << 20;

    /// <summary>Time between two listings of the objects that the newest point needs: five minutes, unless the other intervals need less.</summary>
    public TimeSpan SurveyInterval => new[] { TimeSpan.FromMinutes(5), BaseInterval / 2, VerifyInterval / 8 }.Min();

    /// <summary>Reads and validates the settings.</summary>
    public static ContinuousBackupSettings Read(Config config, MemoryBudget memory)
    {
        var retention = NotNegative(config, "kv.backup.continuous.retention");
        var baseInterval = Time(config, "kv.backup.continuous.base-interval", TimeSpan.FromSeconds(1));
        return new ContinuousBackupSettings
        {
            To = config.GetString("kv.backup.continuous.to"),
            KeyFile = config.GetString("kv.backup.continuous.key-file"),
            Retention = retention,
            UploadInterval = Time(config, "kv.backup.continuous.upload-interval", TimeSpan.FromMilliseconds(100)),
            BaseInterval = retention > TimeSpan.Zero
                ? TimeSpan.FromTicks(Math.Clamp(retention.Ticks / 4, TimeSpan.TicksPerSecond, baseInterval.Ticks))
                : baseInterval,
            BufferBytes = BytesOrAuto(config, "kv.backup.continuous.buffer-bytes", 1 << 20, memory.BacklogBytes),
            VerifyInterval = Time(config, "kv.backup.continuous.verify-interval", TimeSpan.FromSeconds(1)),
            VerifyBytesPerSecond = Bytes(config, "kv.backup.continuous.verify-bytes-per-second", 64 << 10),
        };
    }

    /// <summary>Reads <c>kv.cluster.restore-to</c>. An age is refused, because it would mean another point on each member.</summary>
    public static RestorePoint ReadRestorePoint(Config config)
    {
        try
        {
            return config.GetString("kv.cluster.restore-to") is { Length: > 0 } text ? RestorePoint.Parse(text, now: null) : RestorePoint.Latest;
        }
        catch (FormatException wrong)
        {
            throw new ConfigurationException($"kv.cluster.restore-to (--restore-to): {wrong.Message}");
        }
    }
}
