using System.Text;
using Kv.Actors.Adapters.ZooKeeper.Authentication;
using Kv.Actors.Model;
using Xunit;

namespace Kv.Actors.Tests.Adapters.ZooKeeper.Authentication;

/// <summary>Uses the example in section 4 of RFC 2831.</summary>
public sealed class DigestMd5Tests
{
    private const string Nonce = "OA6MG9tEQGm2hh";
    private const string Response = "charset=utf-8,username=\"chris\",realm=\"elwood.innosoft.com\",nonce=\"OA6MG9tEQGm2hh\",nc=00000001,"
        + "cnonce=\"OA6MHXh6VqTrRk\",digest-uri=\"imap/elwood.innosoft.com\",response=d388dad90d4bbd760a152321f2143af7,qop=auth";

    [Theory]
    [InlineData(Nonce, "secret", "rspauth=ea40f60335c427b5527b84dbabcdfffd")]
    [InlineData(Nonce, "wrong", null)]
    [InlineData("AnotherExchange", "secret", null)]
    public void Only_the_right_password_for_this_exchange_is_accepted(string nonce, string password, string? expected)
    {
        var reply = new DigestMd5(nonce).Verify(Encoding.UTF8.GetBytes(Response), new Dictionary<string, string> { ["chris"] = password }, out var user);

        Assert.Equal((expected, "chris"), (reply is null ? null : Encoding.UTF8.GetString(reply), user));
    }

    [Fact]
    public void A_damaged_response_is_refused_without_an_exception()
    {
        var (random, passwords) = (new Prng(1), new Dictionary<string, string> { ["chris"] = "other" });
        for (var i = 0; i < 5000; i++)
        {
            var bytes = Encoding.UTF8.GetBytes(Response[..random.NextInt(1, Response.Length + 1)]);
            bytes[random.NextInt(bytes.Length)] = (byte)"\"\\,= \u00ff"[random.NextInt(6)];
            Assert.Null(new DigestMd5(Nonce).Verify(bytes, passwords, out _));
        }
    }
}
