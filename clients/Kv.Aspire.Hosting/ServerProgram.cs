using System.Reflection;

namespace Kv.Aspire.Hosting;

/// <summary>Determines the command that starts the server, whose files are beside the application's.</summary>
/// <remarks>The package has no runtimeconfig.json and deps.json for the server, so those of a program in the same folder are used.</remarks>
internal static class ServerProgram
{
    private const string Server = "Kv.Gateway", Runtime = ".runtimeconfig.json", Parts = ".deps.json";

    /// <summary>Returns the <c>dotnet</c> arguments that start the server.</summary>
    /// <param name="folder">The application's folder.</param>
    /// <param name="entry">The running program, which is the test runner when an application is tested.</param>
    /// <exception cref="InvalidOperationException">No program in the folder contains the server.</exception>
    public static string[] Arguments(string folder, Assembly? entry)
    {
        var program = Directory.EnumerateFiles(folder, $"*{Runtime}").Select(static file => file[..^Runtime.Length])
            .Where(static program => File.Exists(program + Parts) && File.ReadAllText(program + Parts).Contains(Server, StringComparison.Ordinal))
            .OrderByDescending(program => Path.GetFileName(program) == entry?.GetName().Name).ThenBy(static program => program, StringComparer.Ordinal)
            .FirstOrDefault()
            ?? throw new InvalidOperationException(
                $"{folder} has no program that depends on {Server}.dll. Reference Kv.Aspire.Hosting in the application's project.");
        return ["exec", "--runtimeconfig", program + Runtime, "--depsfile", program + Parts, Path.Combine(folder, $"{Server}.dll")];
    }
}
