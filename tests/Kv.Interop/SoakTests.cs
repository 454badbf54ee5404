using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop;

/// <summary>Tests the soak tier's script, with a stand-in for <c>dotnet</c> that records its calls, and the workflow that calls it.</summary>
[SystemTier(Suite.Programs)]
public sealed class SoakTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("kv-soak-").FullName;

    private string Clone => Path.Combine(_folder, "clone");

    private string[] Calls => File.ReadAllLines(Path.Combine(_folder, "calls"));

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [InteropFact("python3", "git")]
    public async Task It_runs_every_scenario_of_the_manual_with_a_new_seed()
    {
        var manual = await File.ReadAllTextAsync(Path.Combine(KvServer.Repository(), "docs", "internals", "verification.md"));
        var scenarios = manual.Split('`').Where(static code => code.StartsWith("--seeds ", StringComparison.Ordinal)).ToList();

        (await SoakAsync("", "--only=simulation")).Succeeded();
        (await SoakAsync("", "--only=simulation")).Succeeded();

        var calls = Calls.Select(static call => call.Split([" -- run ", " --first-seed "], StringSplitOptions.None)).ToList();
        Assert.NotEmpty(scenarios);
        Assert.Equal([.. scenarios, .. scenarios], calls.Select(static call => call[1]));
        Assert.Equal(2, calls.DistinctBy(static call => call[2]).Count());
    }

    [InteropFact("python3", "git")]
    public async Task It_continues_after_a_failure_and_resumes_after_an_interruption()
    {
        var interrupted = await SoakAsync("*slow-syncs*) exit 1 ;; *peer-tls*) kill -9 $PPID ;;", "--only=chaos");
        Assert.Equal(128 + Signals.Kill, interrupted.ExitCode);
        Assert.Equal(3, Calls.Length);

        (await SoakAsync("", "--only=tests Kv.Chaos")).Succeeded();            // another selection in between
        var resumed = await SoakAsync("", "--only=chaos");

        Assert.Equal(7, Calls.Length);
        Assert.Equal(Calls[2], Calls[4]);
        Assert.Equal(1, resumed.ExitCode);
        Assert.Matches("passed .*\nFAILED .*--slow-syncs\n.*log: .*\n.*repeat: .*\npassed .*\npassed .*\npassed .*pressure.*\n$", resumed.Output);
        var seed = Calls[1].Split(' ')[^1];
        Assert.Contains($"repeat: .ci/run soak --only 'chaos run --minutes 20 --slow-syncs' --seed {seed}\n", resumed.Output, StringComparison.Ordinal);
    }

    [InteropFact("python3", "git")]
    public async Task It_does_not_resume_after_the_sources_have_changed()
    {
        await SoakAsync("*slow-syncs*) kill -9 $PPID ;;", "--only=chaos");
        await File.WriteAllTextAsync(Path.Combine(Clone, "Added.cs"), "");
        var next = await SoakAsync("", "--only=chaos");

        Assert.Contains("the sources have changed", next.Succeeded(), StringComparison.Ordinal);
        Assert.Equal(2 + 5, Calls.Length);
    }

    [InteropFact("python3", "git")]
    public async Task Tests_that_measure_time_have_their_own_steps()
    {
        await CopyScriptAsync();
        string[] classes = ["[SystemTier(Suite.Timing)] class A;", "[SystemTier(Suite.Timing, RunsAlone = true)] class B;"];
        await File.WriteAllLinesAsync(Path.Combine(Clone, "tests", "Kv.Chaos", "Added.cs"), classes);

        (await SoakAsync("", "--only=tests")).Succeeded();

        var filters = Calls.Select(static call => call.Split([" --filter ", " -- "], StringSplitOptions.None)[1]);
        Assert.Equal(["Suite!=timing", "Suite=timing&Alone=false", "Suite=timing&Alone=true"], filters);
    }

    [InteropFact("actionlint")]
    public async Task The_workflow_is_valid()
    {
        var result = await Command.RunAsync("actionlint", [Path.Combine(KvServer.Repository(), ".github", "workflows", "ci.yml")]);
        Assert.Equal("", result.Succeeded());
    }

    /// <param name="cases">Branches of a shell's <c>case</c> over the arguments of <c>dotnet</c>.</param>
    private async Task<CommandResult> SoakAsync(string cases, params string[] options)
    {
        await CopyScriptAsync();
        var dotnet = Path.Combine(_folder, "dotnet");
        await File.WriteAllTextAsync(dotnet, $"#!/bin/sh\necho \"$*\" >> '{_folder}/calls'\ncase \"$*\" in {cases} esac\n");
        (await Command.RunAsync("chmod", ["+x", dotnet])).Succeeded();
        return await Command.RunAsync(
            Path.Combine(Clone, ".ci", "soak"), [$"--results={_folder}/results", .. options],
            variables: new Dictionary<string, string> { ["PATH"] = $"{_folder}:{Environment.GetEnvironmentVariable("PATH")}" });
    }

    /// <summary>Gives the script a repository of its own, which changes only when the test changes it.</summary>
    private async Task CopyScriptAsync()
    {
        foreach (var file in (string[])[".ci/soak", "docs/internals/verification.md", "tests/Kv.Chaos/Kv.Chaos.csproj"])
        {
            var copy = new FileInfo(Path.Combine(Clone, file));
            copy.Directory!.Create();
            File.Copy(Path.Combine(KvServer.Repository(), file), copy.FullName, overwrite: true);
        }

        (await Command.RunAsync("git", ["init", "--quiet", Clone])).Succeeded();
    }
}
