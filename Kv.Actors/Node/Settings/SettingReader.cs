using Akka.Configuration;

namespace Kv.Actors.Settings;

/// <summary>Reads HOCON values and checks their type and bounds. The error for an invalid value gives its key, the value, and the requirement.</summary>
public static class SettingReader
{
    /// <summary>Reads a list of strings. Akka would read a single string as an empty list.</summary>
    public static string[] Strings(Config config, string key)
    {
        var value = config.GetValue(key);
        if (value is null)
        {
            return [];
        }

        if (value.IsArray())
        {
            return [.. value.GetStringList()];
        }

        if (value.GetString() is { Length: > 0 } single)
        {
            throw Refuse(key, single, $"a list, such as [\"{single}\"]");
        }

        return [];
    }

    /// <summary>Reads <c>on</c> or <c>off</c>.</summary>
    public static bool Switch(Config config, string key) => Read(config, key, static (config, key) => config.GetBoolean(key), "on or off");

    /// <summary>Reads a whole number.</summary>
    public static long Number(Config config, string key) => Read(config, key, static (config, key) => config.GetLong(key), "a whole number");

    /// <summary>Reads a non-negative whole number.</summary>
    public static long Whole(Config config, string key) =>
        Number(config, key) is >= 0 and var value ? value : throw Refuse(key, config.GetString(key), "0 or more");

    /// <summary>Reads a whole number within bounds.</summary>
    public static int AtLeast(Config config, string key, int least, int most = int.MaxValue)
    {
        var value = Number(config, key);
        return value >= least && value <= most ? (int)value : throw Refuse(key, value, $"{least} to {most}");
    }

    /// <summary>Reads a size in bytes, such as <c>4 MiB</c>.</summary>
    public static long Bytes(Config config, string key, long least)
    {
        var value = Read(config, key, static (config, key) => config.GetByteSize(key)!.Value, "a size in bytes, such as 4MiB");
        return value >= least ? value : throw Refuse(key, value, $"at least {least}");
    }

    /// <summary>Reads a size in bytes, or <c>auto</c>.</summary>
    internal static long BytesOrAuto(Config config, string key, long least, long auto) => IsAuto(config, key) ? auto : Bytes(config, key, least);

    /// <summary>Reads a number from 1, or <c>auto</c>.</summary>
    internal static int CountOrAuto(Config config, string key, int auto) => IsAuto(config, key) ? auto : AtLeast(config, key, 1);

    /// <summary>Reads a number from 1; null for <c>auto</c>.</summary>
    internal static int? CountUnlessAuto(Config config, string key) => IsAuto(config, key) ? null : AtLeast(config, key, 1);

    /// <summary>Reads a size in bytes that is no smaller than that of another key.</summary>
    public static long AtLeast(Config config, string key, string leastKey)
    {
        var (value, least) = (Bytes(config, key, 1), Bytes(config, leastKey, 1));
        return value >= least ? value : throw Refuse(key, value, $"at least {leastKey} ({least})");
    }

    /// <summary>Reads a non-negative factor.</summary>
    public static double Share(Config config, string key)
    {
        var value = Read(config, key, static (config, key) => config.GetDouble(key), "a number");
        return value >= 0 && double.IsFinite(value) ? value : throw Refuse(key, value, "0 or more");
    }

    /// <summary>Reads one of two words.</summary>
    public static string OneOf(Config config, string key, string one, string other)
    {
        var value = config.GetString(key);
        return value == one || value == other ? value : throw Refuse(key, value, $"{one} or {other}");
    }

    /// <summary>Reads a time that may be zero.</summary>
    public static TimeSpan NotNegative(Config config, string key) =>
        Time(config, key) is var value && value >= TimeSpan.Zero ? value : throw Refuse(key, value, "0 or more");

    /// <summary>Reads a time above zero.</summary>
    public static TimeSpan Positive(Config config, string key) =>
        Time(config, key) is var value && value > TimeSpan.Zero ? value : throw Refuse(key, value, "above zero");

    /// <summary>Reads a time of at least <paramref name="least"/>.</summary>
    public static TimeSpan Time(Config config, string key, TimeSpan least) =>
        Time(config, key) is var value && value >= least ? value : throw Refuse(key, value, $"at least {least}");

    /// <summary>Reads a time from zero to <paramref name="most"/>.</summary>
    public static TimeSpan AtMost(Config config, string key, TimeSpan most)
    {
        var what = FormattableString.Invariant($"a time from 0s to {most.TotalSeconds}s");
        var value = Read(config, key, static (config, key) => config.GetTimeSpan(key), what);
        return value >= TimeSpan.Zero && value <= most ? value : throw Refuse(key, config.GetString(key), what);
    }

    internal static bool IsAuto(Config config, string key) => config.GetString(key) == "auto";

    private static TimeSpan Time(Config config, string key) => Read(config, key, static (config, key) => config.GetTimeSpan(key), "a time, such as 10s");

    /// <summary>Adds the key and the value to errors. Akka's own errors omit the key, and sometimes the value.</summary>
    private static T Read<T>(Config config, string key, Func<Config, string, T> read, string what)
    {
        try
        {
            return read(config, key);
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            throw Refuse(key, config.GetString(key), what);
        }
    }

    private static ConfigurationException Refuse(string key, object? value, string what) => new($"{key} is {value}: it must be {what}");
}
