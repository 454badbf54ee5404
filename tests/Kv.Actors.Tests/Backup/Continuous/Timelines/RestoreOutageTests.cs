using System.Collections.Concurrent;
using Kv.Actors.Tests.Node;
using Kv.Persistence.Objects;
using Xunit;
using static Kv.Actors.Tests.ContinuousBackups.BackedUpCluster;

namespace Kv.Actors.Tests.ContinuousBackups;

/// <summary>Tests members that start with <c>--restore-from</c> while the bucket is unavailable.</summary>
public class RestoreOutageTests
{
    [Fact]
    public async Task A_start_repeats_listings_that_are_throttled()
    {
        await using var cluster = await StartAsync("", "a");
        await cluster.PutAsync("a", "k", "v");
        await cluster.LoseAllAsync();
        var refused = new ConcurrentDictionary<string, bool>();
        cluster.StoreOf("a").Before = (verb, name, _) => refused.TryAdd($"{verb} {name}", true) ? SlowDown() : Task.CompletedTask;

        await cluster.StartAsync("a", ["a"], more: Restore);
        Assert.Equal("v", await cluster.GetAsync("a", "k"));
    }

    [Fact]
    public async Task A_member_whose_cluster_runs_does_not_wait_for_the_bucket()
    {
        string[] names = ["a", "b", "c"];
        await using var cluster = await StartAsync("kv.cluster.manage = on", names);
        await cluster.PutAsync("a", "k", "v");
        await cluster.StopAsync("c");
        cluster.LoseData("c");
        cluster.StoreOf("c").Before = static (_, _, _) => SlowDown();

        await cluster.StartAsync("c", names, more: Restore).WaitAsync(TestCluster.Patience);
        Assert.Equal("v", await cluster.GetAsync("c", "k"));
    }

    private static Task SlowDown() => Task.FromException(new StoreUnavailableException("503 SlowDown"));
}
