using Xunit;

namespace Kv.Client.Tests;

public sealed class KvRangeTests
{
    [Fact]
    public void A_prefix_ends_before_the_next_key_that_does_not_begin_with_it()
    {
        var range = KvRange.Prefix("app/");
        Assert.Equal(("app/", "app0"), (range.Start.ToString(), range.End.ToString()));
        Assert.True(range.Contains("app/") && range.Contains("app/zz") && !range.Contains("app") && !range.Contains("app0"));
    }

    [Fact]
    public void A_prefix_of_highest_bytes_has_no_end_or_an_earlier_one()
    {
        Assert.Equal(KvRange.From((byte[])[255, 255]), KvRange.Prefix((byte[])[255, 255]));
        Assert.Equal(KvRange.Between((byte[])[1, 255], (byte[])[2]), KvRange.Prefix((byte[])[1, 255]));
        Assert.Equal(KvRange.All, KvRange.Prefix(""));
    }

    [Fact]
    public void A_key_converts_to_a_range_of_that_key_alone()
    {
        KvRange one = "a";
        Assert.True(one.Contains("a") && !one.Contains("a\0") && !one.Contains(""));
        Assert.True(KvRange.All.Contains("anything"));
        Assert.Throws<ArgumentException>(static () => KvRange.Between("a", ""));
    }
}
