using System.Globalization;
using Akka.Configuration;
using Akka.Configuration.Hocon;
using Kv.Actors.Settings;

namespace Kv.Gateway.Config;

/// <summary>Reads flags from a HOCON file, and refuses unknown keys.</summary>
public static class HoconFile
{
    private const string Own = "kv.", OfNodes = "kv-nodes.";

    /// <summary>The top-level sections that the service reads.</summary>
    private static readonly string[] _sections = ["kv", "kv-nodes", "akka"];

    /// <summary>The keys under <c>kv</c> that earlier releases had. A file with one of them must not keep an updated member from starting.</summary>
    private static readonly string[] _removed = [Own + "compaction.early", Own + "zookeeper.max-history-bytes"];

    /// <summary>All valid keys under <c>kv</c>: this service's, and those that Akka.Persistence reads for a plugin.</summary>
    private static readonly Lazy<HashSet<string>> _known = new(static () =>
    {
        var plugins = Akka.Persistence.Persistence.DefaultConfig().GetConfig("akka.persistence");
        return
        [
            .. Keys(ReferenceConfig.Load()),
            .. Keys(plugins.GetConfig("journal-plugin-fallback")).Select(static key => $"kv.persistence.journal.{key}"),
            .. Keys(plugins.GetConfig("snapshot-store-plugin-fallback")).Select(static key => $"kv.persistence.snapshot-store.{key}"),
        ];
    });

    /// <summary>Reads <paramref name="text"/>.</summary>
    /// <returns>A function that returns a flag's value from the file in command-line syntax, or null if the file does not set it.</returns>
    /// <exception cref="FormatException">The text is not valid HOCON, has an unknown key, or has a value of the wrong type.</exception>
    public static Func<EtcdFlag, string?> Read(string text)
    {
        var config = HoconText.Parse(text);
        if (Keys(config).Select(Misspelt).FirstOrDefault(static problem => problem is not null) is { } misspelt)
        {
            throw new FormatException(misspelt);
        }

        if (Unknown(config) is { } key)
        {
            var near = Nearest(key) is { } name ? $" (did you mean {name}?)" : "";
            throw new FormatException($"{key} is not a setting{near}; see hocon/reference.conf, which is also in the Kv.Actors package");
        }

        return flag => config.HasPath(flag.HoconKey!) ? Text(config, flag) : null;
    }

    /// <summary>Returns the text of a key that is not a flag; null when the file does not have it.</summary>
    /// <exception cref="FormatException">The text is not valid HOCON.</exception>
    public static string? ReadText(string text, string key) =>
        Read(text)(new EtcdFlag(key, FlagKind.Text, "", "", "") { HoconKey = key });

    /// <summary>Returns a key's default from <c>hocon/reference.conf</c> in command-line syntax: <c>1000</c> for 1000ms, <c>a,b</c> for a list.</summary>
    public static string DefaultOf(string key, FlagKind kind)
    {
        var defaults = ReferenceConfig.Load();
        return kind switch
        {
            FlagKind.Urls or FlagKind.List => string.Join(',', defaults.GetStringList(key)),
            FlagKind.Milliseconds => Milliseconds(defaults.GetTimeSpan(key)),
            _ => defaults.GetString(key) ?? throw new InvalidDataException($"hocon/reference.conf has no {key}."),
        };
    }

    /// <summary>Finds the parts of a file that are ignored. They only cause warnings, because an extension may read them.</summary>
    /// <param name="text">A text that <see cref="Read"/> accepts.</param>
    /// <param name="node">The selected section of <c>kv-nodes</c>, if any.</param>
    internal static List<ConfigWarning> Warnings(string path, string text, string? node)
    {
        var keys = Keys(HoconText.Parse(text)).Where(static key => key.Length > 0).ToList();
        var warnings = MisplacedKeys(keys, text).ToList();
        const string Removed = "ignoring a setting that no longer exists; kv.compaction.auto-retention alone decides how much history is kept";
        warnings.AddRange(keys.Intersect(_removed).Select(static key => new ConfigWarning(Removed, "key", key)));
        var hasSettings = keys.Exists(static key => _sections.Contains(key.Split('.')[0]));
        var hasForeignKeys = keys.Exists(static key => Misplaced(key) is null);
        if (!hasSettings && hasForeignKeys)
        {
            warnings.Insert(0, new ConfigWarning("nothing in the HOCON file is a setting; settings are in the section kv", "file", path + ZooCfg.Advice(text)));
        }

        if (string.IsNullOrEmpty(node) && keys.Exists(static key => key.StartsWith(OfNodes, StringComparison.Ordinal)))
        {
            warnings.Add(new ConfigWarning($"the section kv-nodes of the HOCON file is ignored without {ConfigSources.NodeVariable}", "file", path));
        }

        return warnings;
    }

    /// <summary>Finds keys outside <c>kv</c> that look like its settings, or like ZooKeeper's.</summary>
    private static IEnumerable<ConfigWarning> MisplacedKeys(List<string> keys, string text) =>
        from key in keys
        where !_sections.Contains(key.Split('.')[0]) || key.StartsWith("akka.kv.", StringComparison.Ordinal)
        where !text.Contains($"${{{key.Split('.')[0]}", StringComparison.Ordinal)              // a value for substitutions
        let meant = Misplaced(key) ?? ZooCfg.CounterpartOf(key)
        where meant is not null
        select new ConfigWarning("key outside the section kv in the HOCON file; ignored", "key", $"{key} (nearest: {meant})");

    /// <summary>Returns the setting that a key would be in the right section; null if there is none.</summary>
    private static string? Misplaced(string key)
    {
        var rest = key[(key.IndexOf('.', StringComparison.Ordinal) + 1)..];
        var isProductName = key.Split('.')[0].ToLowerInvariant() is "kvactors" or "kv-actors" or "etcd";
        return ((string[])[Own + key, isProductName ? Own + rest : rest]).FirstOrDefault(_known.Value.Contains) ?? EtcdFlags.Find(key)?.HoconKey;
    }

    /// <summary>Returns an error for a key that differs from a valid key only in case, separators or quotes, such as <c>KV.ui.write</c>; else null.</summary>
    private static string? Misspelt(string key)
    {
        var first = key.Split('.')[0];
        if (_sections.Contains(first))
        {
            return key == first ? $"{key} is a section and cannot have a value: write {key} {{ … }}" : null;
        }

        if (_sections.FirstOrDefault(section => Letters(section) == Letters(first)) is { } meant)
        {
            return $"{key} is not a setting: write {meant}{key[first.Length..].Replace("\"", "", StringComparison.Ordinal)}";
        }

        return Letters(key) is var letters && letters.StartsWith("kv", StringComparison.Ordinal)
            && _known.Value.FirstOrDefault(known => Letters(known) == letters) is { } setting
            ? $"{key} is not a setting: write {setting}"
            : null;

        static string Letters(string name) => string.Concat(name.Where(char.IsLetterOrDigit).Select(char.ToLowerInvariant));
    }

    /// <summary>Finds the first unknown key. Keys outside <c>kv</c> and <c>kv-nodes</c> may be anything, for Akka or extensions.</summary>
    private static string? Unknown(Akka.Configuration.Config config) => Keys(config).FirstOrDefault(static key =>
        key.StartsWith(Own, StringComparison.Ordinal) ? !IsKnown(key)
        : key.StartsWith(OfNodes, StringComparison.Ordinal) && key.IndexOf('.', OfNodes.Length) is > 0 and var dot && !IsOfFlag(Own + key[(dot + 1)..]));

    /// <summary>Suggests a key: that of the flag with this name, a key with similar spelling, or the only key with the same last segment.</summary>
    private static string? Nearest(string key)
    {
        var name = key[(key.LastIndexOf('.') + 1)..];
        return EtcdFlags.Find(name)?.HoconKey ?? SpellingSuggestion.Find(key, _known.Value)
            ?? (_known.Value.Where(known => known.EndsWith($".{name}", StringComparison.Ordinal)).Take(2).ToList() is [var only] ? only : null);
    }

    /// <summary>Whether a key is valid. Those of a dispatcher are Akka's and depend on its type, so they are not checked.</summary>
    private static bool IsKnown(string key) => _known.Value.Contains(key) || _removed.Contains(key) || key.Contains("dispatcher.", StringComparison.Ordinal);

    private static bool IsOfFlag(string key) => EtcdFlags.All.Any(flag => flag.HoconKey == key);

    /// <summary>Lists the keys under <c>kv</c> that a text sets.</summary>
    internal static IEnumerable<string> SettingsIn(string text) =>
        Keys(HoconText.Parse(text)).Where(static key => key.StartsWith(Own, StringComparison.Ordinal) && _known.Value.Contains(key));

    private static IEnumerable<string> Keys(Akka.Configuration.Config? config)
    {
        for (; config is { IsEmpty: false }; config = config.Fallback)
        {
            foreach (var key in Keys("", config.Root))
            {
                yield return key;
            }
        }
    }

    private static IEnumerable<string> Keys(string path, HoconValue value) => value.IsObject()
        ? value.GetObject().Items.SelectMany(item => Keys(path.Length == 0 ? Quote(item.Key) : $"{path}.{Quote(item.Key)}", item.Value))
        : [path];

    /// <summary>Quotes a name with dots: <c>"kv.ui.write"</c> is one name in HOCON, and not the path <c>kv.ui.write</c>.</summary>
    private static string Quote(string name) => name.Contains('.', StringComparison.Ordinal) ? $"\"{name}\"" : name;

    private static string Text(Akka.Configuration.Config config, EtcdFlag flag)
    {
        var key = flag.HoconKey!;
        try
        {
            return flag.Kind switch
            {
                FlagKind.Urls or FlagKind.List => string.Join(',', SettingReader.Strings(config, key)),
                FlagKind.Milliseconds => Milliseconds(config.GetTimeSpan(key)),
                FlagKind.Duration => Milliseconds(config.GetTimeSpan(key)) + "ms",
                FlagKind.Number or FlagKind.Count => Whole(config, key),
                FlagKind.Bool => config.GetBoolean(key) ? "true" : "false",
                _ => config.GetString(key),
            };
        }
        catch (ConfigurationException e)                       // the message already names the key
        {
            throw new FormatException(e.Message, e);
        }
        catch (Exception e) when (e is not OutOfMemoryException)
        {
            throw new FormatException($"{key}: {e.Message}", e);
        }
    }

    /// <summary>Returns a whole number, or a size with a unit such as <c>2GiB</c> in bytes.</summary>
    private static string Whole(Akka.Configuration.Config config, string key)
    {
        var text = config.GetString(key);
        return text.All(c => char.IsAsciiDigit(c) || c == '-')
            ? text
            : config.GetByteSize(key)?.ToString(CultureInfo.InvariantCulture) ?? text;
    }

    private static string Milliseconds(TimeSpan span) => span.TotalMilliseconds.ToString("0.####", CultureInfo.InvariantCulture);
}
