using System.Runtime.CompilerServices;
using Xunit;

namespace Kv.Actors.Tests.Raft;

/// <summary>Runs the scenarios in Scripts/ and compares their traces. KV_RAFT_REWRITE=1 rewrites the traces, to be reviewed as a diff.</summary>
public sealed class ScriptTests
{
    /// <summary>The scenarios, by name.</summary>
    public static TheoryData<string> Scenarios =>
        [.. Directory.GetFiles(Folder(), "*.txt").Select(f => Path.GetFileNameWithoutExtension(f)!).Order(StringComparer.Ordinal)];

    [Theory]
    [MemberData(nameof(Scenarios))]
    public void A_scenario_produces_its_stored_trace(string scenario)
    {
        var file = Path.Combine(Folder(), scenario + ".txt");
        var stored = File.ReadAllText(file);
        var actual = RaftScript.Run(stored);
        if (Environment.GetEnvironmentVariable("KV_RAFT_REWRITE") == "1")
        {
            File.WriteAllText(file, actual);
        }
        else
        {
            Assert.Equal(stored, actual);
        }
    }

    [Fact]
    public void There_are_scenarios() => Assert.True(Directory.GetFiles(Folder(), "*.txt").Length >= 25);

    private static string Folder([CallerFilePath] string here = "") => Path.Combine(Path.GetDirectoryName(here)!, "Scripts");
}
