using Kv.Chaos.Recipes;
using Kv.Chaos.Servers;
using Kv.Testing;
using Kv.Testing.Processes;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Chaos.Tests;

/// <summary>Runs the recipe trials under faults. They also run against etcd, since users migrate from it.</summary>
[Heavy]
[SystemTier(Suite.Core)]
public sealed class RecipeTests(ITestOutputHelper output)
{
    private static readonly int _seconds = TestLength.Of(12, 40);

    [Theory]
    [InlineData("kv")]
    [InlineData("etcd")]
    public async Task Locks_elections_queues_barriers_and_groups_keep_their_promises_under_faults(string server)
    {
        if (server == "etcd")
        {
            Prerequisites.Require("etcd");
        }

        var seed = TestSeeds.First;
        var options = new ChaosOptions { Kind = ServerKinds.Parse(server), Time = TimeSpan.FromSeconds(_seconds), Seed = seed, Log = output.WriteLine };
        var (trials, violations) = await RecipeRun.RunAsync(options, TestContext.Current.CancellationToken);
        Assert.True(violations.Count == 0, $"seed {seed}\n{string.Join('\n', violations)}");
        Assert.All(trials, static trial => Assert.True(trial.Shown > 0, $"{trial.Name} proved nothing"));
    }
}
