using Kv.Gateway.Config;
using Xunit;

namespace Kv.Gateway.Tests.Commands.Recover;

/// <summary>Tests that <c>recover</c> follows the rules of the server's flags. Kv.Interop tests the recovery itself.</summary>
public sealed class RecoverCommandLineTests
{
    [Theory]
    [InlineData("recover --help=true")]
    [InlineData("recover --yes --name a --h")]
    public async Task Help_has_the_spellings_of_a_server_flag(string commandLine)
    {
        var run = await CommandRun.OfAsync(commandLine.Split(' '));
        Assert.StartsWith("Usage: kvactors recover ", run.Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("recover --version")]
    [InlineData("recover --name -h --version")]
    public async Task The_version_is_printed_as_without_a_command(string commandLine)
    {
        var run = await CommandRun.OfAsync(commandLine.Split(' '));
        var print = Assert.IsType<ConfigResult.Print>(run.ServerAction);
        Assert.Equal(HelpFormatter.Version(), print.Text);
        Assert.False(print.IsHelp);
    }

    [Theory]
    [InlineData("recover --nope --help", 2, "flag provided but not defined: -nope")]
    [InlineData("recover --restore-to=5", 2, "--restore-to needs --restore-from")]
    [InlineData("recover --listen-client-urls=http://127.0.0.1:1", 1, "--advertise-client-urls is required")]
    public async Task Wrong_flags_are_refused_as_without_a_command(string commandLine, int exitCode, string error)
    {
        var run = await CommandRun.OfAsync(commandLine.Split(' '));
        Assert.Equal(exitCode, run.ExitCode);
        Assert.Contains(error, Assert.IsType<ConfigResult.Refused>(run.ServerAction).Text, StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_server_s_flags_name_the_member()
    {
        var directory = Directory.CreateTempSubdirectory("kv-recover-");
        try
        {
            var run = await CommandRun.OfAsync("recover", "--put-back", "--name=a", $"--data-dir={directory.FullName}");
            Assert.Equal(1, run.ExitCode);
            Assert.StartsWith("nothing was changed: ", run.Output, StringComparison.Ordinal);
            Assert.Contains(directory.FullName, run.Output, StringComparison.Ordinal);
        }
        finally
        {
            directory.Delete(recursive: true);
        }
    }
}
