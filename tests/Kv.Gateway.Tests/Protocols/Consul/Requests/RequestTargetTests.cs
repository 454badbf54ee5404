using System.Text;
using Kv.Gateway.Consul.Requests;
using Xunit;

namespace Kv.Gateway.Tests.Consul.Requests;

public class RequestTargetTests
{
    [Theory]
    [InlineData("/v1/kv/a%2Fb%20c?flags=7&raw", "/v1/kv/a/b c", "flags=7&raw=")]
    [InlineData("/v1/kv/a+b?x=a+b&x=%2B;Y=", "/v1/kv/a+b", "Y=&x=a+b&x=%2B")]
    [InlineData("http://host:8500/v1/kv/a?b", "/v1/kv/a", "b=")]
    [InlineData("http://host", "/", "")]
    [InlineData("/?", "/", "")]
    [InlineData("/?&&=1", "/", "=1")]
    [InlineData("/%C3%A9", "/é", "")]
    public void A_target_is_read_as_by_go(string target, string path, string parameters)
    {
        var read = RequestTarget.Read(target)!;
        Assert.Equal((path, parameters, false), (read.Path, read.EncodeParameters(), read.IsQueryBroken));
    }

    [Theory]
    [InlineData("/a%")]
    [InlineData("/a%2")]
    [InlineData("/a%ZZ")]
    public void A_path_with_a_broken_escape_is_refused(string target) => Assert.Null(RequestTarget.Read(target));

    [Fact]
    public void A_parameter_with_a_broken_escape_is_told_and_the_others_are_read()
    {
        var read = RequestTarget.Read("/a?x=%ZZ&y=1")!;
        Assert.Equal((true, "y=1"), (read.IsQueryBroken, read.EncodeParameters()));
    }

    [Theory]
    [InlineData("/v1/kv/a//b", "/v1/kv/a/b")]
    [InlineData("/v1/kv/a/../b", "/v1/kv/b")]
    [InlineData("/v1/kv/./b/", "/v1/kv/b/")]
    [InlineData("/../..", "/")]
    [InlineData("/v1/kv/.a", null)]
    [InlineData("/v1/kv/a/", null)]
    public void A_path_with_empty_or_dot_parts_has_a_clean_one(string path, string? clean) => Assert.Equal(clean, RequestTarget.Read(path)!.FindCleanPath());

    [Theory]
    [InlineData("/a b/é/%FF", true)]
    [InlineData("/a%00", false)]
    [InlineData("/a%C2%A0", false)]
    public void A_path_has_characters_that_can_be_seen(string path, bool isPrintable) => Assert.Equal(isPrintable, RequestTarget.Read(path)!.IsPrintable);

    /// <summary>Any input is either parsed or rejected, and escaped bytes are decoded exactly.</summary>
    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public void Any_bytes_survive_their_escapes(int seed)
    {
        var random = new Random(seed);
        for (var i = 0; i < 20_000; i++)
        {
            var bytes = new byte[random.Next(12)];
            random.NextBytes(bytes);
            var escaped = string.Concat(bytes.Select(one => char.IsAsciiLetterOrDigit((char)one) && random.Next(2) == 0 ? $"{(char)one}" : $"%{one:X2}"));
            Assert.Equal(bytes, RequestTarget.Read($"/{escaped}?{escaped}={escaped}")!.PathBytes[1..]);
            var text = new string([.. Enumerable.Range(0, random.Next(20)).Select(_ => "/%?&;=+.aé0F:"[random.Next(13)])]);
            if (RequestTarget.Read(text) is { } read)
            {
                Assert.Null(
                    RequestTarget.Read(
                        Encoding.UTF8.GetString(
                            [.. (read.FindCleanPath() ?? "/").SelectMany(static one => Encoding.UTF8.GetBytes(Uri.EscapeDataString($"{one}")))])
                            .Replace("%2F", "/"))!.FindCleanPath());
            }
        }
    }
}
