using Kv.Gateway.S3;
using Xunit;

namespace Kv.Gateway.Tests.S3;

public sealed class AwsProfileTests
{
    [Theory]
    [InlineData("default", "", null)]
    [InlineData("default", "[default]\ns3 =\n  addressing_style = virtual\n", false)]
    [InlineData("default", "[default]\r\naddressing_style=Path # comment\r\n", true)]
    [InlineData("default", "[default]\naddressing_style = auto", null)]
    [InlineData("default", "[default]\n; addressing_style = virtual", null)]
    [InlineData("default", "[default]\n[profile other]\naddressing_style = virtual", null)]
    [InlineData("backup", "[default]\naddressing_style = path\n[ profile  backup ]\ns3 =\n\taddressing_style = virtual", false)]
    public void The_addressing_style_comes_from_the_selected_profile_in_either_file(string name, string file, bool? usesPathStyle)
    {
        Assert.Equal(usesPathStyle, new AwsProfile(name, file, "").UsesPathStyle(null));
        Assert.Equal(usesPathStyle, new AwsProfile(name, "", file).UsesPathStyle(""));
    }

    [Fact]
    public void The_variable_overrides_the_profile() =>
        Assert.True(new AwsProfile("default", "[default]\naddressing_style = virtual", "").UsesPathStyle("path"));

    [Fact]
    public void An_unknown_style_is_refused()
    {
        var failure = Assert.Throws<IOException>(() => new AwsProfile("default", "", "").UsesPathStyle("host"));

        Assert.EndsWith("is \"host\", but must be auto, path or virtual", failure.Message, StringComparison.Ordinal);
    }
}
