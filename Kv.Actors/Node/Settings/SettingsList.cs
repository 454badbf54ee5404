using Akka.Configuration;
using Akka.Configuration.Hocon;

namespace Kv.Actors.Settings;

/// <summary>Lists a member's settings for a bundle. Only the keys of <c>reference.conf</c> are listed, because an extension's may hold any secret.</summary>
internal static class SettingsList
{
    private static readonly string[] _secretEndings = ["password", "token", "digest", ".user", "sasl-users", "discovery.url", "discovery.proxy"];

    /// <summary>Returns a line for each key.</summary>
    public static IEnumerable<string> Of(Config config) =>
        KeysOf("kv", ReferenceConfig.Load().Root.GetChildObject("kv")).Select(key => $"{key} = {TextOf(key, config.GetValue(key))}");

    private static IEnumerable<string> KeysOf(string path, HoconValue value) =>
        value.IsObject() ? value.GetObject().Items.SelectMany(item => KeysOf($"{path}.{item.Key}", item.Value)) : [path];

    private static string TextOf(string key, HoconValue? value)
    {
        var text = value?.IsArray() == true ? string.Join(", ", value.GetStringList()) : value?.GetString() ?? "";
        var isSecret = Array.Exists(_secretEndings, ending => key.EndsWith(ending, StringComparison.Ordinal));
        return isSecret && text.Length > 0 ? "***" : text;
    }
}
