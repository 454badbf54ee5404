using Grpc.Core;
using Kv.Actors.Adapters.Undo;
using Kv.Gateway.Commands;
using Kv.Gateway.Undo;

namespace Kv.Gateway.Hosting.Undo;

/// <summary>The command <c>undo</c>: shows a member's preview, asks for confirmation, and has the member write the old values.</summary>
/// <param name="input">Supplies the confirmation.</param>
/// <param name="output">Receives the preview and the outcome.</param>
/// <param name="error">Receives progress and errors.</param>
/// <param name="clock">Limits the rate of progress reports.</param>
internal sealed class UndoCommand(TextReader input, TextWriter output, TextWriter error, TimeProvider clock)
{
    /// <summary>The command's name, which is the first argument.</summary>
    public const string Name = "undo";

    /// <summary>The exit codes.</summary>
    public const int Complete = 0, Failed = 1, WrongUsage = 2, PartlySkipped = 3;

    /// <summary>Reads a password from the terminal without showing it; null if the input is not a terminal.</summary>
    public Func<string>? ReadPassword { get; init; }

    /// <summary>Runs the command and returns its exit code.</summary>
    /// <param name="arguments">The command line after <see cref="Name"/>.</param>
    /// <param name="environment">The environment variables.</param>
    public async Task<int> RunAsync(IReadOnlyList<string> arguments, IReadOnlyDictionary<string, string> environment)
    {
        if (CommandArguments.AsksForHelp(arguments))
        {
            output.WriteLine(UndoArguments.Usage);
            return Complete;
        }

        UndoArguments parsed;
        try
        {
            parsed = Parse(arguments, environment);
        }
        catch (FormatException wrong)
        {
            error.WriteLine($"{Terminal.Printable(wrong.Message)}\nSee 'kvactors undo --help'.");
            return WrongUsage;
        }

        try
        {
            return await UndoAsync(parsed).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is RpcException or IOException or InvalidDataException or UnauthorizedAccessException)
        {
            error.WriteLine(Terminal.ErrorLine(failure));
            return Failed;
        }
    }

    private UndoArguments Parse(IReadOnlyList<string> arguments, IReadOnlyDictionary<string, string> environment)
    {
        var parsed = UndoArguments.Parse(arguments, environment);
        if (UndoScope.Create(parsed.Request.Prefixes!, parsed.Request.Keys!, parsed.Request.All).Error is UndoError wrong)
        {
            throw new FormatException(wrong.Message);
        }

        return parsed with { Connection = Terminal.WithPassword(parsed.Connection, ReadPassword, error) };
    }

    private async Task<int> UndoAsync(UndoArguments arguments)
    {
        using var client = new UndoClient(arguments.Endpoints, arguments.Connection, line => error.WriteLine(Terminal.Printable(line)), clock);
        var preview = await client.CallAsync(UndoWire.Preview, arguments.Request).ConfigureAwait(false);
        var (plan, writes) = (preview.Plan!, preview.Groups!.Where(static group => !group.Skipped).Sum(static group => group.Count));
        output.Write(UndoText.Preview(preview));
        if (writes == 0)
        {
            output.WriteLine("There is nothing to write.");
            return arguments.IsDryRun || preview.Groups!.Count == 0 ? Complete : PartlySkipped;
        }

        if (preview.Permitted == false)
        {
            error.WriteLine("The user may not write all of these keys. Nothing was changed.");
            return arguments.IsDryRun ? Complete : Failed;
        }

        if (arguments.IsDryRun || !(arguments.IsConfirmed || await ConfirmAsync(writes).ConfigureAwait(false)))
        {
            output.WriteLine("Nothing was changed.");
            return arguments.IsDryRun ? Complete : Failed;
        }

        // An age means another revision each time, so the user needs the number before anything can interrupt the command.
        output.WriteLine($"Writing. If this is interrupted, run it again with --to {plan.To}. To take it back, use --to {plan.Revision}.");
        var outcome = await client.CallAsync(UndoWire.Apply, arguments.Request with { To = null, Plan = plan }).ConfigureAwait(false);
        output.Write(UndoText.Outcome(outcome));
        return outcome.Groups!.Any(static group => group.Skipped) ? PartlySkipped : Complete;
    }

    private async Task<bool> ConfirmAsync(long writes)
    {
        output.Write($"Write {UndoText.Keys(writes)}? Type yes to continue: ");
        var answer = await input.ReadLineAsync().ConfigureAwait(false);
        if (answer is null)
        {
            output.WriteLine("\nThere is no input. In a script, use --yes.");
        }

        return answer?.Trim() == "yes";
    }
}
