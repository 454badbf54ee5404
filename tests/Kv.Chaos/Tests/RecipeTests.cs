using Kv.Chaos.Recipes;
using Kv.Chaos.Servers;
using Kv.Testing;
using Kv.Testing.Processes;
using Kv.Testing.Scheduling;
using Xunit;

namespace Kv.Chaos.Tests;

/// <summary>Runs the recipe trials under faults.</summary>
[Heavy]
[SystemTier(Suite.Operations)]
public sealed class RecipeTests(ITestOutputHelper output)
{
    private static readonly int _seconds = TestLength.Of(12, 40);

    [Fact]
    public Task Locks_elections_queues_barriers_and_groups_keep_their_promises_under_faults() => RunAsync(ServerKind.KvActors, output);

    private static async Task RunAsync(ServerKind kind, ITestOutputHelper output)
    {
        var seed = TestSeeds.First;
        var options = new ChaosOptions { Kind = kind, Time = TimeSpan.FromSeconds(_seconds), Seed = seed, Log = output.WriteLine };
        var (trials, violations) = await RecipeRun.RunAsync(options, TestContext.Current.CancellationToken);
        Assert.True(violations.Count == 0, $"seed {seed}\n{string.Join('\n', violations)}");
        Assert.All(trials, static trial => Assert.True(trial.Shown > 0, $"{trial.Name} proved nothing"));
    }

    /// <summary>The same against etcd, since users migrate from it.</summary>
    [Heavy]
    [SystemTier(Suite.Programs)]
    public sealed class WithEtcd(ITestOutputHelper output)
    {
        [Fact]
        public Task Locks_elections_queues_barriers_and_groups_keep_their_promises_under_faults()
        {
            Prerequisites.Require("etcd");
            return RunAsync(ServerKind.Etcd, output);
        }
    }
}
