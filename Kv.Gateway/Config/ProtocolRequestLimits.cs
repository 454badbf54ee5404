using Kv.Actors.Settings;

namespace Kv.Gateway.Config;

/// <summary>Relates the size limits of ZooKeeper's and Consul's protocols to <c>--max-request-bytes</c>, which limits every entry of the log.</summary>
internal static class ProtocolRequestLimits
{
    public const string Flag = "max-request-bytes";

    private const long MaxFlagValue = 1 << 30;

    /// <summary>Room for the key of a Consul value, its metadata and the conditions of the write.</summary>
    private const int ConsulOverheadBytes = 64 * 1024;

    private static readonly (string Switch, string Key, int OverheadBytes)[] _limits =
    [
        ("enable-zookeeper", "kv.zookeeper.max-request-bytes", ZooKeeperSettings.EntryOverheadBytes),
        ("enable-consul", "kv.consul.max-value-bytes", ConsulOverheadBytes),
    ];

    /// <summary>Returns the value that the flag needs in place of its default; null if it is set, or if the default is enough.</summary>
    public static long? RaisedDefault(GivenSettings settings) =>
        settings.Flags.Given.ContainsKey(Flag) ? null : Unreachable(settings).Max(static limit => (long?)limit.NeededBytes);

    /// <summary>Lists the configured limits that the flag is too low for, each with the value that it needs.</summary>
    public static IEnumerable<(string Key, long NeededBytes)> Unreachable(GivenSettings settings)
    {
        foreach (var limit in _limits.Where(limit => settings.Flags.IsTrue(limit.Switch)))
        {
            if (settings.File.Bytes(limit.Key) is not { } bytes)
            {
                continue;
            }

            var needed = Math.Min(bytes, MaxFlagValue - limit.OverheadBytes) + limit.OverheadBytes;
            if (needed > settings.Flags.Number(Flag))
            {
                yield return (limit.Key, needed);
            }
        }
    }
}
