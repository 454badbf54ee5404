using Kv.Gateway.Config;

namespace Kv.Gateway.Commands;

/// <summary>The parts of the process that a command uses, so that a test can replace them.</summary>
/// <param name="Output">Receives the results.</param>
/// <param name="Error">Receives progress and errors.</param>
internal sealed record CommandContext(TextWriter Output, TextWriter Error, IReadOnlyDictionary<string, string> Environment, TimeProvider Clock)
{
    /// <summary>Opens standard input. That sends an escape sequence to a terminal, so only commands that ask for confirmation call it.</summary>
    public required Func<TextReader> OpenInput { get; init; }

    /// <summary>Reads a password from the terminal without showing it; null if the input is not a terminal.</summary>
    public Func<string>? ReadPassword { get; init; }

    /// <summary>Handles a result of the server's flags, such as a refusal or <c>--version</c>, as the program does without a command.</summary>
    public required Func<ConfigResult, Task<int>> RunServerActionAsync { get; init; }
}
