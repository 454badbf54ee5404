using System.Text;
using System.Text.Json;
using Kv.Client.Connections;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Configuration.Json;
using Microsoft.Extensions.Logging;

namespace Kv.Client.Configuration;

/// <summary>Derives settings from the keys under a prefix. The result depends on the current keys, and not on the order of their changes.</summary>
/// <remarks>Several keys can name one setting. A deeper key overrides a property of a JSON value; otherwise the last key in the store's order wins.</remarks>
internal sealed class StoredSettings(string prefix, ILogger? log)
{
    private readonly SortedDictionary<KvBytes, Setting> _keys = [];

    /// <summary>Takes changes, and returns all settings as a new dictionary, so that readers can keep using the old one.</summary>
    /// <param name="isReset">Whether the changes are all the keys.</param>
    /// <param name="current">The settings so far. A value that the program has set stays until a change affects its name.</param>
    public Dictionary<string, string?> Apply(IEnumerable<KvEvent> changes, bool isReset, IDictionary<string, string?> current)
    {
        if (isReset)
        {
            _keys.Clear();
        }

        var affected = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        foreach (var change in changes)
        {
            _keys.Remove(change.Key, out var old);
            affected.UnionWith(old?.Names ?? []);
            if (change.Kind == KvEventKind.Put)
            {
                var setting = Read(change.Entry);
                _keys[change.Key] = setting;
                affected.UnionWith(setting.Names);
            }
        }

        var kept = current.Where(pair => !isReset && !affected.Contains(pair.Key));
        var settings = new Dictionary<string, string?>(kept, StringComparer.OrdinalIgnoreCase);
        var properties = _keys.Values.OrderBy(static setting => setting.Name.Length).SelectMany(static setting => setting.Properties);
        var values = _keys.Values.Select(static setting => (setting.Name, Value: (string?)setting.Value));
        foreach (var (name, value) in properties.Concat(values).Where(pair => affected.Contains(pair.Name)))
        {
            settings[name] = value;
        }

        return settings;
    }

    private Setting Read(KvEntry entry)
    {
        var relative = entry.Key.ToString()[prefix.Length..];
        var lacksSlash = prefix is [.., not '/'] && relative.StartsWith('/');
        var path = lacksSlash ? relative[1..] : relative;
        var name = path.Replace("/", ConfigurationPath.KeyDelimiter, StringComparison.Ordinal);
        var value = entry.Value.ToString();
        var json = value.TrimStart('\uFEFF').TrimStart();
        if (json is not (['{' or '[', ..] or ['/', '/' or '*', ..]))
        {
            return new Setting(name, value, []);
        }

        try
        {
            var parent = name is "" or [.., ':'] ? name : name + ConfigurationPath.KeyDelimiter;
            return new Setting(name, value, new JsonValue().Flatten(parent, json));
        }
        catch (Exception invalid) when (invalid is JsonException or FormatException or InvalidOperationException)
        {
            // Text such as "{0} items" or "[::1]:80" is not meant as JSON.
            if (json.Contains('"', StringComparison.Ordinal))
            {
                log?.InvalidJson(name, invalid.Message);
            }

            return new Setting(name, value, []);
        }
    }

    private sealed record Setting(string Name, string Value, List<(string Name, string? Value)> Properties)
    {
        public IEnumerable<string> Names => Properties.Select(static property => property.Name).Append(Name);
    }

    /// <summary>Reads a value by the rules of appsettings.json.</summary>
    private sealed class JsonValue() : JsonStreamConfigurationProvider(new JsonStreamConfigurationSource())
    {
        public List<(string Name, string? Value)> Flatten(string parent, string json)
        {
            // The parser accepts only an object at the top, and the value may be an array.
            using var wrapped = new MemoryStream(Encoding.UTF8.GetBytes($"{{\"v\":{json}\n}}"));
            Load(wrapped);
            var properties = Data.Where(static pair => pair.Key.StartsWith("v:", StringComparison.Ordinal));
            return [.. properties.Select(pair => (parent + pair.Key["v:".Length..], pair.Value))];
        }
    }
}
