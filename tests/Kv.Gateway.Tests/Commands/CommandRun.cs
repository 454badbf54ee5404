using Kv.Gateway.Commands;
using Kv.Gateway.Config;

namespace Kv.Gateway.Tests.Commands;

/// <summary>The outcome of a command that ran in this process, without input or environment variables.</summary>
/// <param name="ServerAction">The result that the command passed to the program, which is not carried out; null if there was none.</param>
internal sealed record CommandRun(int ExitCode, string Output, string Error, ConfigResult? ServerAction)
{
    public static async Task<CommandRun> OfAsync(params string[] commandLine)
    {
        using var output = new StringWriter { NewLine = "\n" };
        using var error = new StringWriter { NewLine = "\n" };
        ConfigResult? serverAction = null;
        var context = new CommandContext(output, error, new Dictionary<string, string>(), TimeProvider.System)
        {
            OpenInput = static () => TextReader.Null,
            RunServerActionAsync = action =>
            {
                serverAction = action;
                return Task.FromResult(action is ConfigResult.Refused refused ? refused.ExitCode : 0);
            },
        };
        var exitCode = await CommandList.RunAsync(CommandList.Find(commandLine)!, commandLine[1..], context);
        return new CommandRun(exitCode, output.ToString(), error.ToString(), serverAction);
    }
}
