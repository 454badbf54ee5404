using Kv.Gateway.Http2.Calls;
using Xunit;

namespace Kv.Gateway.Tests.Http2.Calls;

public sealed class GrpcTextTests
{
    /// <summary>An unknown path may be sixteen megabytes long, and the error quotes it.</summary>
    [Fact]
    public void Client_input_in_an_error_text_is_truncated() => Assert.Equal(GrpcText.MaxLength, GrpcText.Encode(new string('a', 16 << 20)).Length);

    [Theory]
    [InlineData("no leader", "no leader")]
    [InlineData("100% é", "100%25 %C3%A9")]
    public void Texts_are_percent_encoded(string text, string encoded) => Assert.Equal(encoded, GrpcText.Encode(text));
}
