using System.Globalization;
using System.Text.RegularExpressions;

namespace Kv.Actors.Settings;

/// <summary>A point in a cluster's history, as an operator names it: a revision, a time, or neither for the latest state.</summary>
/// <param name="Time">The time, in milliseconds since 1970.</param>
internal readonly partial record struct RestorePoint(long? Revision, long? Time)
{
    private static readonly string[] _timeFormats = ["yyyy-MM-dd'T'HH:mm:ss.FFFFFFFK", "yyyy-MM-dd'T'HH:mmK"];

    public static RestorePoint Latest => default;

    [GeneratedRegex(@"\A(?:([0-9]{1,6})([smhd]))+(?: ago)?\z")]
    private static partial Regex Age { get; }

    /// <summary>A date and a time, with the separators and the nanoseconds that <c>date</c> and logs print.</summary>
    [GeneratedRegex(@"\A([0-9-]{10})[T ]([0-9:]{5,8})(?:[.,]([0-9]{1,7})[0-9]*)? ?(Z|UTC|[+-][0-9:]{4,5})?\z", RegexOptions.IgnoreCase)]
    private static partial Regex Timestamp { get; }

    /// <summary>Parses a revision such as <c>1234</c>, a time such as <c>2026-12-26T14:05:00+01:00</c>, or an age such as <c>1h30m</c>.</summary>
    /// <param name="text">A time without a zone is in UTC.</param>
    /// <param name="now">The time that an age counts from, in milliseconds since 1970; null refuses ages.</param>
    /// <exception cref="FormatException">It is none of these; the message shows the accepted forms.</exception>
    public static RestorePoint Parse(string text, long? now)
    {
        text = text.Trim();
        if (long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var revision) && revision > 0)
        {
            return new RestorePoint(revision, null);
        }

        if (now is not null && Age.Match(text) is { Success: true } age)
        {
            var seconds = age.Groups[1].Captures.Zip(age.Groups[2].Captures, static (count, unit) =>
                long.Parse(count.ValueSpan, CultureInfo.InvariantCulture) * unit.Value switch { "s" => 1, "m" => 60, "h" => 3600, _ => 86400 });
            return new RestorePoint(null, Math.Max(0, now.Value - (1000 * seconds.Sum())));
        }

        if (Timestamp.Match(text) is { Success: true, Groups: var parts } && DateTimeOffset.TryParseExact(
            $"{parts[1].Value}T{parts[2].Value}{(parts[3].Success ? "." : "")}{parts[3].Value}{(parts[4].Value is ['+' or '-', ..] zone ? zone : "Z")}",
            _timeFormats, CultureInfo.InvariantCulture, DateTimeStyles.None, out var time))
        {
            return new RestorePoint(null, time.ToUnixTimeMilliseconds());
        }

        throw new FormatException(
            $"\"{text}\" is not a revision such as 1234{(now is null ? " or" : ", an age such as 10m, or")} a time such as 2026-12-26T14:05:00Z");
    }

    /// <summary>Formats milliseconds since 1970 as a time that <see cref="Parse"/> reads.</summary>
    public static string FormatTime(long time) =>
        DateTimeOffset.FromUnixTimeMilliseconds(Math.Clamp(time, 0, DateTimeOffset.MaxValue.ToUnixTimeMilliseconds()))
            .ToString("yyyy-MM-dd'T'HH:mm:ss.fff'Z'", CultureInfo.InvariantCulture);

    /// <summary>Describes the point for a message.</summary>
    public override string ToString() => this switch
    {
        { Revision: { } revision } => string.Create(CultureInfo.InvariantCulture, $"revision {revision}"),
        { Time: { } time } => FormatTime(time),
        _ => "the latest state",
    };
}
