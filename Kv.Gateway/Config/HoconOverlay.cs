using System.Globalization;
using System.Text;
using Kv.Actors.Settings;

namespace Kv.Gateway.Config;

/// <summary>Writes the values of flags as HOCON: one line for each key, quoted where necessary.</summary>
public static class HoconOverlay
{
    /// <summary>Writes one line for each supported flag that has a HOCON key, with the value from <paramref name="textOf"/>.</summary>
    public static string Write(Func<EtcdFlag, string> textOf)
    {
        var overlay = new StringBuilder();
        foreach (var flag in EtcdFlags.All.Where(f => f.HoconKey is not null && f.AliasOf is null))
        {
            overlay.Append(flag.HoconKey).Append(" = ").Append(Value(flag, textOf(flag))).Append('\n');
        }

        return overlay.ToString();
    }

    /// <summary>Writes keys whose values are lists of texts.</summary>
    public static string Lists(params (string Key, IEnumerable<string> Texts)[] lists) =>
        string.Concat(lists.Select(static list => $"{list.Key} = [{string.Join(", ", list.Texts.Select(HoconText.Quote))}]\n"));

    /// <summary>Writes a key whose value is a text.</summary>
    public static string Text(string key, string text) => $"{key} = {HoconText.Quote(text)}\n";

    /// <summary>Formats a flag's value for HOCON.</summary>
    public static string Value(EtcdFlag flag, string text) => flag.Kind switch
    {
        FlagKind.Bool => FlagText.Bool(text) == true ? "true" : "false",
        FlagKind.Number or FlagKind.Count => text,
        FlagKind.Milliseconds => text + "ms",
        FlagKind.Duration => GoDuration.TryParse(text, out var span)
            ? span.TotalMilliseconds.ToString("0.####", CultureInfo.InvariantCulture) + "ms"
            : throw new ArgumentException($"not a duration: {text}", nameof(text)),
        FlagKind.Urls or FlagKind.List => "[" + string.Join(", ", FlagText.List(text).Select(HoconText.Quote)) + "]",
        _ => HoconText.Quote(text),
    };
}
