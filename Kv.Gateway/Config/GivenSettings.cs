using Kv.Actors.Settings;

namespace Kv.Gateway.Config;

/// <summary>Reads settings by their HOCON keys before the node does, and tells the operator's values from defaults.</summary>
/// <param name="flags">The flags from all sources, including the HOCON file.</param>
/// <param name="hoconText">A text that <see cref="HoconFile.Read"/> accepts.</param>
internal sealed class GivenSettings(FlagValues flags, string hoconText)
{
    public SettingsFile File { get; } = new(hoconText);

    public FlagValues Flags => flags;

    /// <summary>Lists the keys whose values differ from their defaults.</summary>
    public List<string> ChangedKeys()
    {
        var ofFlags = flags.Given.Keys
            .Select(static name => EtcdFlags.Find(name)!)
            .Where(flag => flag.HoconKey is not null && !FlagText.Same(flag, flags.Text(flag.Name), flag.Default))
            .Select(static flag => flag.HoconKey!);
        var ofFile = HoconFile.SettingsIn(hoconText).Where(key => FlagOf(key) is null && File.Changes(key));
        return [.. ofFlags.Concat(ofFile).Order(StringComparer.Ordinal)];
    }

    /// <summary>Returns the flag that sets a key; null if there is none.</summary>
    public static EtcdFlag? FlagOf(string key) => EtcdFlags.All.FirstOrDefault(flag => flag.HoconKey == key && flag.AliasOf is null);
}
