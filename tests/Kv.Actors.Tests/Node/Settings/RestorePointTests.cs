using Kv.Actors.Settings;
using Xunit;

namespace Kv.Actors.Tests.Settings;

public class RestorePointTests
{
    [Theory]
    [InlineData(" 1234 ", "revision 1234")]
    [InlineData("2026-12-26T14:05:00Z", "2026-12-26T14:05:00.000Z")]
    [InlineData("2026-12-26 14:05", "2026-12-26T14:05:00.000Z")]
    [InlineData("2026-12-26 14:05:07 UTC", "2026-12-26T14:05:07.000Z")]
    [InlineData("2026-12-26T14:05:00,123456789+01:00", "2026-12-26T13:05:00.123Z")]
    [InlineData("2026-12-26T14:05:00.5-0530", "2026-12-26T19:35:00.500Z")]
    [InlineData("1h30m", "1970-01-01T22:30:00.000Z")]
    [InlineData("10s ago", "1970-01-01T23:59:50.000Z")]
    public void Revisions_times_and_ages_are_read(string text, string point) => Assert.Equal(point, RestorePoint.Parse(text, now: 86_400_000).ToString());

    [Theory]
    [InlineData("0")]
    [InlineData("-5")]
    [InlineData("yesterday")]
    [InlineData("2026-12-26")]
    [InlineData("2026-13-01T00:00:00Z")]
    [InlineData("99999999999999999999")]
    [InlineData("10m")]
    public void Other_text_is_refused_and_so_is_an_age_without_a_clock(string text) =>
        Assert.Contains($"\"{text}\" is not", Assert.Throws<FormatException>(() => RestorePoint.Parse(text, now: null)).Message, StringComparison.Ordinal);
}
