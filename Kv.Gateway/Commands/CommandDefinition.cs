namespace Kv.Gateway.Commands;

/// <summary>A command of <c>kvactors</c>, as it is registered in <see cref="CommandList"/>.</summary>
/// <param name="Name">The first argument, which selects the command.</param>
/// <param name="Summary">Its line in <c>kvactors --help</c>.</param>
/// <param name="Usage">The output of its own <c>--help</c>.</param>
/// <param name="RunAsync">Takes the arguments after the name, and returns the exit code.</param>
internal sealed record CommandDefinition(string Name, string Summary, string Usage, Func<IReadOnlyList<string>, CommandContext, Task<int>> RunAsync)
{
    /// <summary>Whether the arguments after the name ask for <see cref="Usage"/>. A command whose flags have another syntax replaces it.</summary>
    public Func<IReadOnlyList<string>, bool> AsksForHelp { get; init; } = CommandArguments.AsksForHelp;
}
