using Kv.Gateway.Config;
using Xunit;

namespace Kv.Gateway.Tests.Config;

public sealed class HoconSyntaxTests
{
    [Theory]
    [InlineData("; a comment\nkv.name = a", "line 1: a comment begins with # or //")]
    [InlineData("kv.name = a\rkv.ui.write\r", "line 2: kv.ui.write has no value: write kv.ui.write = VALUE")]
    [InlineData("kv { name a }", "line 1: name has no value")]
    [InlineData("kv.name =\nkv.ui.write = off", "line 2: unexpected '=' after kv.name")]
    [InlineData("kv.name == a", "line 1: unexpected '=' after kv.name")]
    [InlineData("kv.name = a kv.ui.write = off", "line 1: unexpected '=' after kv.name")]
    [InlineData("kv.consul.dns-address = 127.0.0.1:53", "put a value with ':' in quotes")]
    [InlineData("include \"other.conf\"\nkv.name = a", "line 1: include is not supported")]
    public void A_statement_that_would_swallow_a_setting_is_refused_with_its_line(string hocon, string message) =>
        Assert.Contains(message, Assert.Throws<FormatException>(() => HoconFile.Read(hocon)).Message, StringComparison.Ordinal);

    [Theory]
    [InlineData("{ \"kv\": { \"name\": \"a\" } }")]
    [InlineData("kv // here\n{\n  name =\n    a\n}")]
    [InlineData("kv = { log.outputs = [\n  stdout,\n  \"a:b\"\n]\nname : a }")]
    [InlineData("mine = a, text = \"\"\"x = y\n= z\"\"\"\nkv.name = ${mine}")]
    [InlineData("mine = [{ b = 1 }, [2]]\nkv.name = a")]
    [InlineData("mine = 1\n\uFEFF# an appended file\n\u200Bkv.name = a")]
    public void Every_valid_form_is_read(string hocon) => Assert.Equal("a", HoconFile.ReadText(hocon, "kv.name"));
}
