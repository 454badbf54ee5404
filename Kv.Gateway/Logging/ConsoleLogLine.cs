using System.Buffers;
using System.Collections;
using System.Globalization;
using System.Text;
using Kv.Gateway.Config;

namespace Kv.Gateway.Logging;

/// <summary>Formats a log line for a person at a terminal: time, coloured level, message, and the first fields.</summary>
/// <remarks><code>
/// 17:03:21  info   starting an etcd server  name=default data-dir=default.etcd …
/// 17:03:22  warn   the disk is slow  took=1.2s
/// </code>
/// Below level warn, fields that do not fit into <see cref="FieldsLimit"/> characters are omitted; JSON logs have all fields. Control characters are escaped
/// (<c>\x1b</c>), because names come from clients and a terminal would interpret them.</remarks>
internal static class ConsoleLogLine
{
    /// <summary>Maximum total length of the fields on an info or debug line, in characters.</summary>
    public const int FieldsLimit = 80;

    private const string Reset = "\x1b[0m", Faint = "\x1b[2m";

    public static void Write(
        IBufferWriter<byte> output, KvLogLevel level, DateTimeOffset time, string message, ReadOnlySpan<LogField> fields, Exception? exception, bool hasColour)
    {
        var (name, colour) = level switch
        {
            KvLogLevel.Debug => ("debug", Faint),
            KvLogLevel.Info => ("info ", "\x1b[32m"),
            KvLogLevel.Warn => ("warn ", "\x1b[33m"),
            _ => (level == KvLogLevel.Error ? "error" : "fatal", "\x1b[31m"),
        };
        var line = new StringBuilder(time.ToString("HH:mm:ss", CultureInfo.InvariantCulture)).Append("  ");
        Coloured(line, name, hasColour ? colour : null).Append("  ").Append(Visible(message));
        var details = Details(fields, exception, level < KvLogLevel.Warn ? FieldsLimit : int.MaxValue);
        if (details.Length > 0)
        {
            Coloured(line.Append("  "), details, hasColour ? Faint : null);
        }

        output.Write(Encoding.UTF8.GetBytes(line.Append('\n').ToString()));
    }

    private static StringBuilder Coloured(StringBuilder line, string text, string? colour) =>
        colour is null ? line.Append(text) : line.Append(colour).Append(text).Append(Reset);

    private static string Details(ReadOnlySpan<LogField> fields, Exception? exception, int limit)
    {
        var (details, areAll) = (new StringBuilder(), true);
        foreach (var (name, value) in fields)
        {
            var text = Text(value);
            if (text.Length == 0 || name == "actor")
            {
                continue;
            }

            if (details.Length + name.Length + text.Length > limit)
            {
                areAll = false;
                continue;
            }

            details.Append(name).Append('=').Append(text).Append(' ');
        }

        if (!areAll)
        {
            details.Append('…');
        }

        if (exception is not null)
        {
            details.Append("error=").Append(Visible(exception.Message));
        }

        return details.ToString().TrimEnd(' ');
    }

    private static string Text(object? value) => value switch
    {
        null => "",
        string text => Visible(text),
        TimeSpan span => GoDuration.Format(span),
        IEnumerable items => string.Join(',', items.Cast<object?>().Select(Text)),
        _ => Visible(Convert.ToString(value, CultureInfo.InvariantCulture) ?? ""),
    };

    private static string Visible(string text) => text.Any(char.IsControl)
        ? string.Concat(text.Select(static c => char.IsControl(c) ? $"\\x{(int)c:x2}" : c.ToString()))
        : text;
}
