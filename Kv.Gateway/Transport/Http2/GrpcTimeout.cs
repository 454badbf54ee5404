using System.Buffers;
using System.Globalization;

namespace Kv.Gateway.Http2;

/// <summary>Reads the header <c>grpc-timeout</c>: up to eight digits and a unit, such as <c>5S</c> or <c>4999m</c>.</summary>
internal static class GrpcTimeout
{
    public const string Header = "grpc-timeout";

    private const int MaxDigits = 8;

    private static readonly SearchValues<char> _digits = SearchValues.Create("0123456789");

    /// <summary>Timers accept at most 49 days; longer timeouts are capped.</summary>
    private static TimeSpan MaxTimer => TimeSpan.FromDays(49);

    /// <summary>Parses a timeout; null when it is missing or invalid.</summary>
    public static TimeSpan? Find(string? text) => text is not null && TryParse(text, out var timeout) ? timeout : null;

    /// <summary>Parses a timeout; false when it is invalid.</summary>
    public static bool TryParse(string text, out TimeSpan timeout)
    {
        timeout = default;
        if (Problem(text) is not null)
        {
            return false;
        }

        var number = long.Parse(text.AsSpan(..^1), NumberStyles.None, CultureInfo.InvariantCulture);
        var ticks = TicksPer(text[^1]) is { } unit and > 0 ? number * unit : number / TimeSpan.NanosecondsPerTick;
        timeout = TimeSpan.FromTicks(Math.Min(ticks, MaxTimer.Ticks));
        return true;
    }

    /// <summary>Validates a timeout; returns grpc-go's error text, or null.</summary>
    public static string? Problem(string text) => text.Length switch
    {
        < 2 => $"transport: timeout string is too short: {GoText.Quote(text)}",
        > MaxDigits + 1 => $"transport: timeout string is too long: {GoText.Quote(text)}",
        _ when TicksPer(text[^1]) is null => $"transport: timeout unit is not recognized: {GoText.Quote(text)}",
        _ when text.AsSpan(..^1).ContainsAnyExcept(_digits) => $"strconv.ParseUint: parsing {GoText.Quote(text[..^1])}: invalid syntax",
        _ => null,
    };

    /// <summary>Ticks per unit; 0 for nanoseconds, which are shorter than a tick; null for an unknown unit.</summary>
    private static long? TicksPer(char unit) => unit switch
    {
        'n' => 0,
        'u' => TimeSpan.TicksPerMicrosecond,
        'm' => TimeSpan.TicksPerMillisecond,
        'S' => TimeSpan.TicksPerSecond,
        'M' => TimeSpan.TicksPerMinute,
        'H' => TimeSpan.TicksPerHour,
        _ => null,
    };
}
