using Kv.Gateway.Config;
using Xunit;

namespace Kv.Gateway.Tests.Config;

/// <summary>Resolves a configuration from texts alone, without files or environment.</summary>
internal static class Configured
{
    public static ConfigResult From(string arguments, string environment = "", Dictionary<string, string>? files = null) =>
        ConfigSources.Resolve(
            Split(arguments),
            environment.Split(' ', StringSplitOptions.RemoveEmptyEntries).ToDictionary(v => v.Split('=', 2)[0], v => v.Split('=', 2)[1]),
            path => files is not null && files.TryGetValue(path, out var text) ? text : throw new FileNotFoundException("no such file", path));

    public static KvServerOptions Options(string arguments, string environment = "", Dictionary<string, string>? files = null) =>
        Run(arguments, environment, files).Options;

    public static ConfigResult.Run Run(string arguments, string environment = "", Dictionary<string, string>? files = null) =>
        From(arguments, environment, files) switch
        {
            ConfigResult.Run run => run,
            var other => throw new Xunit.Sdk.XunitException($"expected to run, got {other}"),
        };

    public static ConfigResult.Refused Refused(string arguments, string environment = "", Dictionary<string, string>? files = null) =>
        Assert.IsType<ConfigResult.Refused>(From(arguments, environment, files));

    /// <summary>Splits at spaces, except those in the temporary directory, which on Windows contains the user's name.</summary>
    private static string[] Split(string arguments)
    {
        var temporary = Path.GetTempPath();
        var masked = temporary.Replace(' ', '\0');
        var parts = arguments.Replace(temporary, masked, StringComparison.Ordinal).Split(' ', StringSplitOptions.RemoveEmptyEntries);
        return [.. parts.Select(part => part.Replace(masked, temporary, StringComparison.Ordinal))];
    }
}
