using System.Globalization;

namespace Kv.Gateway.ZooKeeper.Words;

/// <summary>Formats the values in the replies to four-letter words.</summary>
internal static class ReportText
{
    public static string Text(FormattableString text) => text.ToString(CultureInfo.InvariantCulture);

    public static string Line(FormattableString text) => Text(text) + "\n";

    /// <summary>Returns whole milliseconds; 0 for the -1 of an empty series.</summary>
    public static long Milliseconds(long ticks) => ticks / TimeSpan.TicksPerMillisecond;

    public static string MeanMilliseconds(double totalSeconds, long count) => Text($"{1000 * totalSeconds / Math.Max(1, count):0.0###}");

    /// <summary>Escapes the characters that could forge a line or control a terminal. A client can watch a path that has them.</summary>
    public static string Printable(string text) => text.Any(NeedsEscape)
        ? string.Concat(text.Select(Escape))
        : text;

    private static bool NeedsEscape(char character) => char.IsControl(character) || character is '\u2028' or '\u2029';

    private static string Escape(char character) => NeedsEscape(character) ? $"\\u{(int)character:x4}" : $"{character}";
}
