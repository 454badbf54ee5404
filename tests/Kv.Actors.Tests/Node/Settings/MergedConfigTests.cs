using Akka.Configuration;
using Kv.Actors.Settings;
using Xunit;

namespace Kv.Actors.Tests.Settings;

public sealed class MergedConfigTests
{
    private static readonly Config s_chained = Parse("a { b = 1 }").WithFallback(Parse("a { b = 2, c = 3 }"))
        .WithFallback(Parse("a { c = 4, d = [5, 6] }\nf = 7"));

    [Fact]
    public void A_section_merges_all_sources_and_the_highest_priority_wins()
    {
        var section = new MergedConfig(s_chained).GetConfig("a");

        Assert.Equal((1, 3), (section.GetInt("b"), section.GetInt("c")));
        Assert.Equal([5, 6], section.GetIntList("d"));
    }

    /// <summary>Akka adds its own defaults, and those of its extensions, as fallbacks of the given configuration.</summary>
    [Fact]
    public void Later_fallbacks_are_merged_too()
    {
        var config = new MergedConfig(s_chained).WithFallback(Parse("a { b = 8, e = 9 }\ng = 10"));

        Assert.Null(config.Fallback);
        Assert.Equal((1, 9, 7, 10), (config.GetInt("a.b"), config.GetConfig("a").GetInt("e"), config.GetInt("f"), config.GetInt("g")));
    }

    private static Config Parse(string hocon) => ConfigurationFactory.ParseString(hocon);
}
