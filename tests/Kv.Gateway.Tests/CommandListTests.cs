using Kv.Gateway.Config;
using Kv.Gateway.Tests.Commands;
using Xunit;

namespace Kv.Gateway.Tests;

public sealed class CommandListTests
{
    private const int MaxHelpLines = 25;

    public static TheoryData<string> Names { get; } = new(CommandList.All.Select(static command => command.Name));

    [Fact]
    public void The_help_lists_the_commands_before_the_server_s_flags()
    {
        var help = CommandList.Help();
        var serverHelp = Assert.IsType<ConfigResult.Print>(ConfigSources.Resolve(["--help"], new Dictionary<string, string>(), File.ReadAllText));
        Assert.True(serverHelp.IsHelp);
        Assert.StartsWith("Usage: kvactors COMMAND", help, StringComparison.Ordinal);
        Assert.EndsWith(serverHelp.Text, help, StringComparison.Ordinal);

        var list = help.Split("\n\n")[1].Split('\n');
        Assert.Equal(["status", "recover", "undo", "backups", "tenant", "import-zookeeper"], list.Select(static line => line.TrimStart().Split(' ')[0]));
    }

    [Theory]
    [MemberData(nameof(Names))]
    public async Task A_command_has_its_own_short_help(string name)
    {
        foreach (var flag in (string[])["--help", "-help", "-h"])
        {
            var run = await CommandRun.OfAsync(name, flag);
            Assert.Equal(0, run.ExitCode);
            Assert.Empty(run.Error);
            Assert.StartsWith($"Usage: kvactors {name} ", run.Output, StringComparison.Ordinal);
            Assert.InRange(run.Output.Split('\n').Length, 2, MaxHelpLines);
        }
    }

    [Theory]
    [MemberData(nameof(Names))]
    public void The_manual_lists_a_command(string name)
    {
        var page = File.ReadAllText(Path.Combine(Repository.Root, "docs", "reference", "commands.md"));
        Assert.Contains($"\n| `{name}` |", page, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("")]
    [InlineData("--name undo")]
    [InlineData("--help recover")]
    [InlineData("Recover")]
    public void Only_the_first_argument_selects_a_command(string commandLine) =>
        Assert.Null(CommandList.Find(commandLine.Split(' ', StringSplitOptions.RemoveEmptyEntries)));

    [Theory]
    [InlineData("undo --all --to", "--to needs a value\nSee 'kvactors undo --help'.")]
    [InlineData("undo --prefix --to 5", "--prefix needs a value\n")]
    [InlineData("undo -- --help", "--to is missing")]
    [InlineData("undo --all --to 5 --limit 1001", "--limit must be a number up to 1000")]
    [InlineData("import-zookeeper --nope", "unknown flag: --nope\nSee 'kvactors import-zookeeper --help'.")]
    [InlineData("backups", "name one location: a directory, or s3://BUCKET/PREFIX\nSee 'kvactors backups --help'.")]
    [InlineData("backups here --export --verify", "--export needs a value\n")]
    [InlineData("backups here --export a --export=b", "--export is given twice\n")]
    [InlineData("backups here --verify=yes", "--verify must be true or false, not \"yes\"\n")]
    [InlineData("backups here --backup-key-file=", "--backup-key-file needs a value\n")]
    [InlineData("backups here --endpoints=a:1", "unknown flag: --endpoints\n")]
    [InlineData("backups here --verify --export=a", "--export verifies the objects")]
    public async Task A_wrong_command_line_exits_with_2(string commandLine, string error)
    {
        var run = await CommandRun.OfAsync(commandLine.Split(' '));
        Assert.Equal(2, run.ExitCode);
        Assert.Empty(run.Output);
        Assert.StartsWith(error, run.Error, StringComparison.Ordinal);
    }
}
