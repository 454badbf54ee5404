using Akka.Configuration;

namespace Kv.Actors.Settings;

/// <summary>Reads single values from an operator's HOCON text, without defaults.</summary>
/// <remarks>An invalid value counts as absent: the node refuses it later if it uses the setting.</remarks>
internal sealed class SettingsFile(string text)
{
    private readonly Config _file = HoconText.Parse(text);

    /// <summary>Whether a key of the file has a default, and another value than that.</summary>
    public bool Changes(string key)
    {
        var defaults = ReferenceConfig.Load();
        return defaults.HasPath(key) && $"{_file.GetValue(key)}" != $"{defaults.GetValue(key)}";
    }

    /// <summary>Returns a size from the file; null if it has none.</summary>
    public long? Bytes(string key) => Read(key, static (file, key) => SettingReader.Bytes(file, key, least: 0));

    /// <summary>Returns a duration from the file; null if it has none.</summary>
    public TimeSpan? Time(string key) => Read(key, SettingReader.NotNegative);

    /// <summary>Returns a switch from the file; null if it has none.</summary>
    public bool? Switch(string key) => Read(key, SettingReader.Switch);

    private T? Read<T>(string key, Func<Config, string, T> read)
        where T : struct
    {
        try
        {
            return _file.HasPath(key) ? read(_file, key) : null;
        }
        catch (ConfigurationException)
        {
            return null;
        }
    }
}
