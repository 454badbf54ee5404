using System.Globalization;
using Akka.Configuration;
using Kv.Actors.Retention;
using static Kv.Actors.Settings.SettingReader;

namespace Kv.Actors.Settings;

/// <summary>Reads the retention from <c>kv.compaction</c>.</summary>
internal static class RetentionSettings
{
    private const string Key = "kv.compaction.auto-retention";

    /// <exception cref="ConfigurationException">A setting is invalid; the message names it.</exception>
    public static HistoryRetention Read(Config config)
    {
        var countsRevisions = OneOf(config, "kv.compaction.auto-mode", "periodic", "revision") == "revision";
        var isAutoByDefault = OneOf(config, "kv.compaction.auto-default", "none", "auto") == "auto" && !countsRevisions;
        return config.GetString(Key) switch
        {
            null or "" => new HistoryRetention(isAutoByDefault ? RetentionKind.Auto : RetentionKind.Unset),
            _ when countsRevisions => new HistoryRetention(RetentionKind.Promise, Revisions: Whole(config, Key)),
            "auto" => new HistoryRetention(RetentionKind.Auto),
            _ => new HistoryRetention(RetentionKind.Promise, ReadPeriod(config)),
        };
    }

    /// <summary>A plain number is hours, as in etcd; anything else is a duration.</summary>
    private static TimeSpan ReadPeriod(Config config) => long.TryParse(config.GetString(Key), NumberStyles.None, CultureInfo.InvariantCulture, out var hours)
        ? TimeSpan.FromHours(hours)
        : NotNegative(config, Key);
}
