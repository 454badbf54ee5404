using System.Globalization;
using System.Text;
using Kv.Gateway.Config;
using Kv.Gateway.Undo;

namespace Kv.Gateway.Commands.Undo;

/// <summary>The command line of <c>kvactors undo</c>.</summary>
/// <param name="Request">The request for the preview.</param>
/// <param name="Endpoints">The members, in the order in which they are tried.</param>
/// <param name="Connection">The credentials and timeouts.</param>
internal sealed record UndoArguments(UndoRequest Request, IReadOnlyList<Uri> Endpoints, EtcdClientOptions Connection)
{
    /// <summary>The output of <c>--help</c>.</summary>
    public const string Usage = $"""
        Usage: kvactors undo [--prefix PREFIX]... [KEY]... --to TIME|REVISION [flags]
          Returns keys to an earlier state while the cluster runs. It shows what would change, asks, and writes the old values as ordinary writes.

          --prefix PREFIX   Selects the keys with this prefix. May be repeated. An argument without a flag selects a single key.
          --all             Selects all keys.
          --hex             Prefixes and keys are given in hexadecimal.
          --to POINT        A revision, a time (2026-01-02T15:04:05+01:00, or '2026-01-02 14:04' in UTC), or an age (10m).
          --dry-run         Only shows what would change.
          --yes             Does not ask for confirmation.
          --limit NUMBER    Lists this many keys of each kind: 20 by default, at most 1000.

        {CommandArguments.ConnectionUsage}

        Exit codes: 0 complete, 1 failed or declined, 2 wrong command line, 3 finished, but some keys were skipped.
        """;

    /// <summary>Whether <c>--yes</c> skips the confirmation.</summary>
    public bool IsConfirmed { get; private init; }

    /// <summary>Whether only the preview is wanted.</summary>
    public bool IsDryRun { get; private init; }

    /// <summary>Reads the arguments after <c>undo</c>.</summary>
    /// <exception cref="FormatException">They are wrong; the message says why.</exception>
    public static UndoArguments Parse(IReadOnlyList<string> arguments, IReadOnlyDictionary<string, string> environment)
    {
        var line = CommandArguments.Parse(arguments, environment, ["prefix", "to", "limit"], ["all", "hex", "dry-run", "yes"]);
        var connection = line.ReadConnection(keyAdvice: ". To undo one key, write: undo KEY");
        var isHex = line.IsOn("hex");
        var request = new UndoRequest(
            [.. line.All("prefix").Select(prefix => Bytes(prefix, isHex))], [.. line.Operands.Select(key => Bytes(key, isHex))], line.IsOn("all"),
            line["to"] is { Length: > 0 } to ? to : throw new FormatException("--to is missing: give a time, an age or a revision"),
            Limit: ReadLimit(line["limit"]));
        return new UndoArguments(request, line.ReadEndpoints(connection), connection) { IsConfirmed = line.IsOn("yes"), IsDryRun = line.IsOn("dry-run") };
    }

    private static byte[] Bytes(string text, bool isHex)
    {
        if (isHex)
        {
            return text.Length % 2 == 0 && text.All(char.IsAsciiHexDigit)
                ? Convert.FromHexString(text)
                : throw new FormatException($"\"{text}\" is not hexadecimal, with two digits for each byte");
        }

        // The runtime has replaced bytes that are not UTF-8, so the argument would select other keys.
        return text.Any(static letter => letter == '\ufffd')
            ? throw new FormatException($"\"{text}\" is not valid UTF-8: use --hex")
            : Encoding.UTF8.GetBytes(text);
    }

    private static int ReadLimit(string? text)
    {
        if (text is null)
        {
            return UndoWire.DefaultLimit;
        }

        var isNumber = int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var limit);
        if (!isNumber || limit > UndoWire.MaxLimit)
        {
            throw new FormatException($"--limit must be a number up to {UndoWire.MaxLimit}, not \"{text}\"");
        }

        return limit;
    }
}
