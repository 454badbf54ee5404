using Kv.Gateway.Http2;
using Xunit;

namespace Kv.Gateway.Tests.Http2;

public sealed class BinaryMetadataTests
{
    [Theory]
    [InlineData("", "")]
    [InlineData("YQ", "61")]
    [InlineData("YQ==", "61")]
    [InlineData("YR==", "61")]
    [InlineData("Yi1", "622D")]
    [InlineData("YWJj", "616263")]
    [InlineData("YWJjYi1=", "616263622D")]
    public void Padding_is_optional_and_unused_bits_are_ignored(string text, string expected)
    {
        Assert.True(BinaryMetadata.TryDecode(text, out var bytes));
        Assert.Equal(expected, Convert.ToHexString(bytes));
    }
}
