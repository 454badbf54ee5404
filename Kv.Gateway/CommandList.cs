using System.Text;
using Kv.Gateway.Commands;
using Kv.Gateway.Commands.Backups;
using Kv.Gateway.Commands.ClusterStatus;
using Kv.Gateway.Commands.ImportZooKeeper;
using Kv.Gateway.Commands.Recover;
using Kv.Gateway.Commands.Tenants;
using Kv.Gateway.Commands.Undo;
using Kv.Gateway.Config;

namespace Kv.Gateway;

/// <summary>The commands of <c>kvactors</c>. A new command needs a folder in <c>Commands</c>, and an entry in <see cref="All"/>.</summary>
internal static class CommandList
{
    /// <summary>The commands, in the order of <c>--help</c>.</summary>
    public static IReadOnlyList<CommandDefinition> All { get; } =
    [
        StatusCommand.Definition, RecoverCommand.Definition, UndoCommand.Definition, BackupsCommand.Definition, TenantCommand.Definition,
        ImportCommand.Definition,
    ];

    /// <summary>Returns the command that the first argument names; null if the arguments are the server's.</summary>
    public static CommandDefinition? Find(IReadOnlyList<string> commandLine) =>
        commandLine is [var name, ..] ? All.FirstOrDefault(command => command.Name == name) : null;

    /// <summary>Runs a command or prints its help, and returns the exit code.</summary>
    /// <param name="arguments">The command line after the command's name.</param>
    public static Task<int> RunAsync(CommandDefinition command, IReadOnlyList<string> arguments, CommandContext context)
    {
        if (command.AsksForHelp(arguments))
        {
            context.Output.WriteLine(command.Usage);
            return Task.FromResult(0);
        }

        return command.RunAsync(arguments, context);
    }

    /// <summary>The output of <c>kvactors --help</c>: the commands, then the server's flags.</summary>
    public static string Help()
    {
        var text = new StringBuilder("""
            Usage: kvactors COMMAND [arguments]
              Runs one of these commands. Each has its own help: kvactors COMMAND --help.


            """);
        var nameWidth = All.Max(static command => command.Name.Length);
        foreach (var command in All)
        {
            text.Append("  ").Append(command.Name.PadRight(nameWidth)).Append("  ").Append(command.Summary).Append('\n');
        }

        return text.Append('\n').Append(HelpFormatter.Help()).ToString();
    }
}
