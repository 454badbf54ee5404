using Grpc.Core;
using Kv.Actors.Undo;
using Kv.Gateway.Undo;

namespace Kv.Gateway.Commands.Undo;

/// <summary>The command <c>undo</c>: shows a member's preview, asks for confirmation, and has the member write the old values.</summary>
internal sealed class UndoCommand(CommandContext context)
{
    private const string Name = "undo";

    private const int Complete = 0, Failed = 1, WrongUsage = 2, PartlySkipped = 3;

    private readonly TextReader _input = context.OpenInput();

    public static CommandDefinition Definition { get; } = new(
        Name, "Returns keys to their state at an earlier time or revision, while the cluster runs.", UndoArguments.Usage,
        static (arguments, context) => new UndoCommand(context).RunAsync(arguments));

    private async Task<int> RunAsync(IReadOnlyList<string> arguments)
    {
        UndoArguments parsed;
        try
        {
            parsed = Parse(arguments);
        }
        catch (FormatException wrong)
        {
            context.Error.WriteLine(CommandArguments.UsageError(Name, wrong));
            return WrongUsage;
        }

        try
        {
            return await UndoAsync(parsed).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is RpcException or IOException or InvalidDataException or UnauthorizedAccessException)
        {
            context.Error.WriteLine(Terminal.ErrorLine(failure));
            return Failed;
        }
    }

    private UndoArguments Parse(IReadOnlyList<string> arguments)
    {
        var parsed = UndoArguments.Parse(arguments, context.Environment);
        if (UndoScope.Create(parsed.Request.Prefixes!, parsed.Request.Keys!, parsed.Request.All).Error is UndoError wrong)
        {
            throw new FormatException(wrong.Message);
        }

        return parsed with { Connection = Terminal.WithPassword(parsed.Connection, context.ReadPassword, context.Error) };
    }

    private async Task<int> UndoAsync(UndoArguments arguments)
    {
        using var client = new UndoClient(arguments.Endpoints, arguments.Connection, line => context.Error.WriteLine(Terminal.Printable(line)), context.Clock);
        var preview = await client.CallAsync(UndoWire.Preview, arguments.Request).ConfigureAwait(false);
        var (plan, writes) = (preview.Plan!, preview.Groups!.Where(static group => !group.Skipped).Sum(static group => group.Count));
        context.Output.Write(UndoText.Preview(preview));
        if (writes == 0)
        {
            context.Output.WriteLine("There is nothing to write.");
            return arguments.IsDryRun || preview.Groups!.Count == 0 ? Complete : PartlySkipped;
        }

        if (preview.Permitted == false)
        {
            context.Error.WriteLine("The user may not write all of these keys. Nothing was changed.");
            return arguments.IsDryRun ? Complete : Failed;
        }

        if (preview.Fits == false)
        {
            context.Error.WriteLine("These keys do not fit (NOSPACE): see the preview's note. Nothing was changed.");
            return arguments.IsDryRun ? Complete : Failed;
        }

        if (arguments.IsDryRun || !(arguments.IsConfirmed || await ConfirmAsync(writes).ConfigureAwait(false)))
        {
            context.Output.WriteLine("Nothing was changed.");
            return arguments.IsDryRun ? Complete : Failed;
        }

        // An age means another revision each time, so the user needs the number before anything can interrupt the command.
        context.Output.WriteLine($"Writing. If this is interrupted, run it again with --to {plan.To}. To take it back, use --to {plan.Revision}.");
        var outcome = await client.CallAsync(UndoWire.Apply, arguments.Request with { To = null, Plan = plan }).ConfigureAwait(false);
        context.Output.Write(UndoText.Outcome(outcome));
        return outcome.Groups!.Any(static group => group.Skipped) ? PartlySkipped : Complete;
    }

    private async Task<bool> ConfirmAsync(long writes)
    {
        context.Output.Write($"Write {UndoText.Keys(writes)}? Type yes to continue: ");
        var answer = await _input.ReadLineAsync().ConfigureAwait(false);
        if (answer is null)
        {
            context.Output.WriteLine("\nThere is no input. In a script, use --yes.");
        }

        return answer?.Trim() == "yes";
    }
}
