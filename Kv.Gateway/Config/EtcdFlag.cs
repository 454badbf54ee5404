namespace Kv.Gateway.Config;

/// <summary>Formats of flag values.</summary>
public enum FlagKind
{
    /// <summary>Any text.</summary>
    Text,

    /// <summary>A boolean as Go parses it: 1, t, T, true, TRUE, True and their opposites. Only this kind of flag may omit its value.</summary>
    Bool,

    /// <summary>A signed 64-bit integer.</summary>
    Number,

    /// <summary>An integer from 0 to <see cref="EtcdFlag.Max"/>.</summary>
    Count,

    /// <summary>A whole number of milliseconds; a duration in HOCON.</summary>
    Milliseconds,

    /// <summary>A duration as Go writes it: <c>300ms</c>, <c>1h30m</c>.</summary>
    Duration,

    /// <summary>Comma-separated URLs: http, https, unix or unixs, with host and port and no path.</summary>
    Urls,

    /// <summary>One of <see cref="EtcdFlag.Choices"/>.</summary>
    Choice,

    /// <summary>Comma-separated strings.</summary>
    List,
}

/// <summary>Levels of support for a flag.</summary>
public enum FlagSupport
{
    /// <summary>The flag works as in etcd.</summary>
    Yes,

    /// <summary>Not supported yet: only the default is accepted.</summary>
    Later,

    /// <summary>Tunes a part of etcd that does not exist here: accepted with a warning.</summary>
    Never,
}

/// <summary>A command-line flag, either etcd's or specific to this service.</summary>
/// <param name="Name">Without dashes.</param>
/// <param name="Kind">Format of the value.</param>
/// <param name="Default">The value when none is given.</param>
/// <param name="Group">The heading it has in <c>--help</c>.</param>
/// <param name="Help">One line for <c>--help</c>; for an unsupported flag, what it would do.</param>
public sealed record EtcdFlag(string Name, FlagKind Kind, string Default, string Group, string Help)
{
    /// <summary>Text that replaces a password in logs and HTTP responses.</summary>
    public const string Concealed = "***";

    /// <summary>The level of support.</summary>
    public FlagSupport Support { get; init; } = FlagSupport.Yes;

    /// <summary>HOCON key of the same setting; null if there is none.</summary>
    public string? HoconKey { get; init; }

    /// <summary>The values that a <see cref="FlagKind.Choice"/> allows.</summary>
    public IReadOnlyList<string> Choices { get; init; } = [];

    /// <summary>Largest value of <see cref="FlagKind.Count"/>.</summary>
    public ulong Max { get; init; } = uint.MaxValue;

    /// <summary>Whether the value may contain a password.</summary>
    public bool IsSecret { get; init; }

    /// <summary>The current name of the flag if this is an old one; else null.</summary>
    public string? AliasOf { get; init; }

    /// <summary>
    /// Name of the environment variable: <c>ETCD_</c>, then the name in capitals with underscores. Null for <c>--version</c> and <c>--help</c>, because etcd
    /// images set <c>ETCD_VERSION</c> to the version they contain.
    /// </summary>
    public string? EnvironmentName =>
        Name is "version" or "help" or "h" or EtcdFlags.TryClusterFlag or EtcdFlags.TryClusterPortFlag or EtcdFlags.SaveSnapshotFlag
            ? null
            : (Name == EtcdFlags.HoconFlag ? "KV_" : "ETCD_") + Name.ToUpperInvariant().Replace('-', '_');
}
