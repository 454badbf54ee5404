using System.Globalization;

namespace Kv.Gateway.Common;

/// <summary>Reads and writes sizes such as <c>1GiB</c>.</summary>
internal static class ByteSize
{
    private const string Units = "KMGT";

    /// <summary>Reads a number of bytes, with an optional decimal (<c>MB</c>, <c>M</c>) or binary (<c>MiB</c>, <c>Mi</c>) unit; null if invalid.</summary>
    public static long? Parse(string text)
    {
        var digits = text.TakeWhile(static letter => char.IsAsciiDigit(letter) || letter == '.').Count();
        if (!double.TryParse(text.AsSpan(0, digits), NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out var number))
        {
            return null;
        }

        var bytes = Math.Round(number * FactorOf(text[digits..].Trim().ToUpperInvariant()));
        return bytes is >= 1 and < long.MaxValue ? (long)bytes : null;
    }

    public static string Format(long bytes)
    {
        var power = Math.Min(Units.Length, (int)long.Log2(Math.Max(1, bytes)) / 10);
        var unit = power == 0 ? "B" : $"{Units[power - 1]}iB";
        return string.Create(CultureInfo.InvariantCulture, $"{bytes / Math.Pow(1024, power):0.#}{unit}");
    }

    private static double FactorOf(string unit)
    {
        if (unit is "" or "B")
        {
            return 1;
        }

        var power = Units.IndexOf(unit[0], StringComparison.Ordinal) + 1;
        return unit[1..] switch
        {
            "" or "B" when power > 0 => Math.Pow(1000, power),
            "I" or "IB" when power > 0 => Math.Pow(1024, power),
            _ => double.NaN,
        };
    }
}
