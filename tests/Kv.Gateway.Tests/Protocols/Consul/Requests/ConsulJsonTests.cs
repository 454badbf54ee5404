using System.Text;
using Kv.Gateway.Consul.Requests;
using Xunit;

namespace Kv.Gateway.Tests.Consul.Requests;

public sealed class ConsulJsonTests
{
    private const int MaxTokens = 6;

    [Theory]
    [InlineData("[{},{}]")]
    [InlineData("[1,2,3,4] [1,2,3,4] and text")]
    [InlineData("\"one long token\" ]")]
    public void Only_the_tokens_of_the_first_value_count(string text) =>
        Assert.Equal(text[..7], ConsulJson.Parse(Encoding.UTF8.GetBytes(text), MaxTokens).GetRawText()[..7]);

    [Fact]
    public void A_body_with_too_many_tokens_is_refused_before_it_is_parsed()
    {
        var refusal = Assert.Throws<ConsulRefusal>(static () => ConsulJson.Parse("[1,2,3,4,5,6, broken"u8, MaxTokens));

        Assert.Equal(413, refusal.Status);
    }
}
