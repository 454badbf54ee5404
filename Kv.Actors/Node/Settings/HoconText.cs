using Akka.Configuration;

namespace Kv.Actors.Settings;

/// <summary>Parses hand-written HOCON. Akka's own parser never sees it, because it does not finish on some texts, and loses settings in others.</summary>
public static class HoconText
{
    /// <summary>Parses a text. <c>${NAME}</c> and <c>${?NAME}</c> read a key of the text, or else an environment variable.</summary>
    /// <exception cref="FormatException">The text is not valid HOCON; the message names the line.</exception>
    public static Config Parse(string text) => Parse(text, Environment.GetEnvironmentVariable);

    /// <summary>Returns a text as a quoted HOCON string. Use it for every path or other text that a program puts into its settings.</summary>
    /// <example><code>
    /// var hocon = $"kv.data-dir = {Kv.Actors.Settings.HoconText.Quote(Path.GetTempPath())}";
    /// </code></example>
    public static string Quote(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        var escaped = text.Select(static c => c switch
        {
            '"' or '\\' => $"\\{c}",
            < ' ' => $"\\u{(int)c:x4}",
            _ => c.ToString(),
        });
        return $"\"{string.Concat(escaped)}\"";
    }

    /// <inheritdoc cref="Parse(string)"/>
    /// <param name="environment">Returns a variable's value; null if it is not set.</param>
    internal static Config Parse(string text, Func<string, string?> environment)
    {
        ArgumentNullException.ThrowIfNull(text);
        var limits = new HoconLimits();
        var root = new HoconReader(text, limits).Read();
        return new HoconResolver(root, environment, limits).ToConfig();
    }
}
