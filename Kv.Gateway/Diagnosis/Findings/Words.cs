using System.Globalization;
using Kv.Gateway.Protos.Kvactorspb;

namespace Kv.Gateway.Diagnosis.Findings;

/// <summary>Formats the measured values of findings.</summary>
internal static class Words
{
    public static double Share(this LimitFigures limit) => (double)limit.Used / limit.Size;

    public static string Percent(double share) => FormattableString.Invariant($"{Math.Floor(100 * share)} %");

    public static string Count(double number) => number.ToString("N0", CultureInfo.InvariantCulture);

    public static string Time(double seconds)
    {
        var (number, unit) = seconds switch
        {
            < 1 => (seconds * 1000, "ms"),
            < 120 => (seconds, "s"),
            < 7200 => (seconds / 60, "min"),
            < 2 * 86_400 => (seconds / 3600, "hours"),
            _ => (seconds / 86_400, "days"),
        };
        return FormattableString.Invariant($"{Math.Round(number, number < 10 ? 1 : 0)} {unit}");
    }

    /// <summary>Joins texts as in "a, b and c".</summary>
    public static string List(IEnumerable<string> texts) => texts.ToArray() switch
    {
        [.. { Length: > 0 } first, var last] => $"{string.Join(", ", first)} and {last}",
        var single => string.Concat(single),
    };

    /// <summary>Returns a labelled sentence; null without a text.</summary>
    public static string? Labelled(string label, string? text) => string.IsNullOrEmpty(text) ? null : $"{label}: {text.TrimEnd('.')}.";
}
