using Kv.Gateway.Common;
using Xunit;

namespace Kv.Gateway.Tests.Common;

public sealed class UrlSecretsTests
{
    [Theory]
    [InlineData("http://a:2379, unix:///run/kv", "http://a:2379, unix:///run/kv")]
    [InlineData("at https://anna:p@s/s@host: refused", "at https://***@host: refused")]
    [InlineData("\"https://discovery.example/token\"", "\"https://discovery.example/***\"")]
    [InlineData("s3://bucket/prefix?key=secret", "s3://bucket/prefix?***")]
    public void Credentials_are_removed(string text, string expected) => Assert.Equal(expected, UrlSecrets.Remove(text));
}
