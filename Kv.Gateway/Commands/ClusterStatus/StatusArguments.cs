using Kv.Gateway.Config;

namespace Kv.Gateway.Commands.ClusterStatus;

/// <summary>The command line of <c>kvactors status</c>.</summary>
/// <param name="Bundle">The file to write; null for none.</param>
internal sealed record StatusArguments(bool WritesJson, string? Bundle, IReadOnlyList<Uri> Endpoints, EtcdClientOptions Connection)
{
    /// <summary>The output of <c>--help</c>.</summary>
    public const string Usage = $"""
        Usage: kvactors status [flags]
          Shows the members, the use of the limits, and each problem with its remedy. One endpoint reports on all members, also without a leader.

          -w, --write-out FORMAT   simple (default), table or json.
          --bundle FILE            Also writes the findings, settings, metrics and recent warnings of all members to a new JSON file. Needs root.

        {CommandArguments.ConnectionUsage}
          For this command, --command-timeout is 4s by default.

        Exit codes: 0 no warning, 1 no status could be read, 2 wrong command line, 3 a warning, 4 a failure.
        """;

    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(4);

    /// <summary>Reads the arguments after <c>status</c>.</summary>
    /// <exception cref="FormatException">They are wrong; the message says why.</exception>
    public static StatusArguments Parse(IReadOnlyList<string> arguments, IReadOnlyDictionary<string, string> environment)
    {
        var line = CommandArguments.Parse(arguments, environment, ["w", "write-out", "bundle"], []);
        if (line.Operands is [var operand, ..])
        {
            throw new FormatException($"unexpected argument \"{operand}\"");
        }

        var given = line.ReadConnection();
        var connection = line["command-timeout"] is null ? given with { RequestTimeout = _timeout } : given;
        return new StatusArguments(line.WritesJson(), line.Once("bundle"), line.ReadEndpoints(connection), connection);
    }
}
