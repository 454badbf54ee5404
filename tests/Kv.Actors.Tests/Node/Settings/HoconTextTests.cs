using Kv.Actors.Settings;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Settings;

public sealed class HoconTextTests
{
    [Fact]
    public void A_quoted_text_is_read_back_unchanged()
    {
        string[] parts = [@"\", "\"", "\"\"\"", "\t", "\n", "\r", "t", "n", "U", "u0041", "${HOME}", "#", "//", "}", " ", "ü", "\u2028", "\u201C"];
        foreach (var seed in TestSeeds.Of(brief: 300, full: 10_000))
        {
            var random = new Random(seed);
            var path = $"C:{string.Concat(random.GetItems(parts, random.Next(8)))}x";
            Assert.Equal(path, HoconText.Parse($"kv.data-dir = {HoconText.Quote(path)}").GetString("kv.data-dir"));
        }
    }

    [Theory]
    [InlineData("""kv.data-dir = "C:\Users\me" """)]
    [InlineData("""kv.data-dir = "C:\users" """)]
    [InlineData("""kv.data-dir = "C:\temp\new" """)]
    [InlineData("""kv.data-dir = "\\nas\backups" """)]
    [InlineData("""kv.data-dir = "data\new" """)]
    [InlineData("""kv.data-dir = data\new""")]
    [InlineData("""kv.data-dir = "data\" """)]
    [InlineData("""base = "D:\temp" """)]
    public void A_path_with_single_backslashes_is_refused_with_its_line_and_the_remedy(string setting)
    {
        var refusal = Assert.Throws<FormatException>(() => HoconText.Parse($"# C:\\Users\r\nkv.name = a\r\n{setting}\r\n"));
        Assert.Matches("^line 3: a backslash .*\"C:/data\"", refusal.Message);
    }

    [Theory]
    [InlineData("dir", """ "C:\\temp\\new" """, @"C:\temp\new")]
    [InlineData("dir", """" """C:\temp\new""" """", @"C:\temp\new")]
    [InlineData("banner", """ "a\tb\nc" """, "a\tb\nc")]
    public void Other_backslashes_keep_their_meaning(string key, string value, string expected) =>
        Assert.Equal(expected, HoconText.Parse($"{key} = {value}").GetString(key));
}
