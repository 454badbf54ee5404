using System.Text.RegularExpressions;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Tests which phases <c>.ci/run</c> runs, and its exit code. Stand-ins replace <c>dotnet</c> and the installation of the clients.</summary>
[SystemTier(Suite.Programs)]
public sealed class CiRunTests : IDisposable
{
    private readonly string _clone = Directory.CreateTempSubdirectory("kv-ci-").FullName;

    public void Dispose() => Directory.Delete(_clone, recursive: true);

    [Theory]
    [InlineData("", "nothing", "lint default prepare core")]
    [InlineData("", "format*", "lint!")]
    [InlineData("full", "build*", "lint!")]
    [InlineData("", "'test KvActors.sln'", "lint default! prepare core")]
    [InlineData("", "publish*", "lint default prepare!")]
    [InlineData("", "*Suite=core*", "lint default prepare core!")]
    [InlineData(
        "full", "*Suite=core*", "lint default prepare core! operations dotnet browser packages kubernetes programs releases timing aspnetcore commands")]
    [InlineData("commands", "*replay*", "commands!")]
    [InlineData("lint", "'build KvActors.sln'", "lint!")]
    [InlineData("full", "'build KvActors.sln'", "lint!")]
    [InlineData("timing browser", "*Alone=false*", "prepare timing! browser")]
    public async Task A_failed_build_ends_the_run_and_a_failed_test_does_not(string arguments, string failingCalls, string expected)
    {
        var result = await RunAsync(arguments, failingCalls);

        var rows = Regex.Matches(result.Output, @"^(?:passed|(?<failed>FAILED)) +\d+ +\d+ +(?<name>\w+)$", RegexOptions.Multiline);
        var phases = rows.Select(static row => row.Groups["name"].Value + (row.Groups["failed"].Success ? "!" : ""));
        Assert.Equal(expected, string.Join(' ', phases));
        Assert.Equal(expected.Contains('!', StringComparison.Ordinal) ? 1 : 0, result.ExitCode);
    }

    [Fact]
    public async Task An_unknown_suite_is_refused_before_the_first_phase()
    {
        var result = await RunAsync("core browsers", "nothing");

        Assert.Equal((2, ""), (result.ExitCode, result.Output));
        Assert.StartsWith("\"browsers\" is not a suite", result.Error, StringComparison.Ordinal);
    }

    /// <summary>The stand-in for a build server lives until the script has ended, so a script that waits for it hangs.</summary>
    [Fact]
    public async Task A_phase_does_not_wait_for_a_build_server()
    {
        var result = await RunAsync("lint", "nothing", "sh -c \"tail -f --pid=$$ /dev/null > /dev/null 2>&1 &\"");

        Assert.Contains("passed after", result.Succeeded(), StringComparison.Ordinal);
    }

    /// <param name="failingCalls">A pattern of a shell's <c>case</c> for the arguments with which <c>dotnet</c> fails.</param>
    /// <param name="build">The commands that <c>dotnet build</c> runs.</param>
    private Task<CommandResult> RunAsync(string arguments, string failingCalls, string build = "")
    {
        var script = $$"""
            cd "$0"
            cp --parents .ci/run .ci/phases CONTRIBUTING.md tests/Kv.Testing/Processes/ReleasedBuild.cs "$1"
            cd "$1"
            echo '#!/bin/sh' | tee .ci/report > .ci/build-release
            chmod +x .ci/*
            cat > .ci/clients <<'END'
            install_core_clients() { :; }
            install_other_clients() { :; }
            dotnet() {
              case "$*" in
                {{failingCalls}}) return 1 ;;
                build*) {{build}} ;;
                *--results-directory*) mkdir -p "${!#}" && echo "testName=\"$*" > "${!#}/results.trx" ;;
              esac
            }
            END
            .ci/run {{arguments}}
            """;
        return Command.RunAsync("bash", ["-ec", script, KvServer.Repository(), _clone]);
    }
}
