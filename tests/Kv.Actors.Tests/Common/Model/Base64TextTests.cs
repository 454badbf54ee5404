using System.Text.RegularExpressions;
using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.Model;

public sealed partial class Base64TextTests
{
    [GeneratedRegex("^([A/]{4})*([A/]{2}==|[A/]{3}=)?$")]
    private static partial Regex Padded { get; }

    [Theory]
    [InlineData("Yi0=", "622D")]
    [InlineData("Yi1=", "622D")]
    [InlineData("Yh==", "62")]
    [InlineData("YWJj\r\nY/ =\n= ", "61626363")]
    public void The_unused_bits_of_the_last_digit_are_ignored(string text, string expected)
    {
        var bytes = new byte[expected.Length / 2];

        Assert.True(Base64Text.TryDecode(text, bytes, out var length));
        Assert.Equal(expected, Convert.ToHexString(bytes, 0, length));
    }

    [Fact]
    public void A_text_that_does_not_fit_is_refused() => Assert.False(Base64Text.TryDecode("Yi1=", new byte[1], out _));

    [Fact]
    public void Every_short_text_is_accepted_exactly_if_it_has_whole_groups_of_digits()
    {
        string[] texts = [""];
        for (var characters = 1; characters <= 8; characters++)
        {
            texts = [.. texts.SelectMany(static text => "A/= -".Select(next => text + next))];
            var wrong = texts.Where(static text => Base64Text.TryDecode(text, new byte[6], out _) != Padded.IsMatch(text.Replace(" ", "")));
            Assert.Empty(wrong);
        }
    }
}
