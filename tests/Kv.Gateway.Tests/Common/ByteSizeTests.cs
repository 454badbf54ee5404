using Kv.Gateway.Common;
using Kv.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Common;

public sealed class ByteSizeTests
{
    [Theory]
    [InlineData("1GiB", 1L << 30)]
    [InlineData("1.5 mi", 3L << 19)]
    [InlineData("500MB", 500_000_000L)]
    [InlineData("7", 7L)]
    [InlineData("0", null)]
    [InlineData("-1", null)]
    [InlineData("1,5GiB", null)]
    [InlineData("1XB", null)]
    [InlineData("99999999TiB", null)]
    public void Sizes_have_decimal_or_binary_units(string text, long? bytes) => Assert.Equal(bytes, ByteSize.Parse(text));

    [Fact]
    public void Any_text_is_refused_or_gives_a_size_that_can_be_printed_and_read_again()
    {
        var random = new Random(TestSeeds.First);
        var sizes = Enumerable.Range(0, 20_000).Select(_ => ByteSize.Parse(random.GetString("0199..-e KMTiBß", random.Next(8)))).OfType<long>().ToList();

        Assert.NotEmpty(sizes);
        Assert.All(sizes, static size => Assert.InRange((double)ByteSize.Parse(ByteSize.Format(size))! / size, 0.95, 1.05));
    }
}
