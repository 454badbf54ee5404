using Kv.Actors.Model;
using Kv.Actors.Node;
using Kv.Actors.Protos.Etcdserverpb;
using Xunit;
using static Kv.Actors.Tests.Apply.TestRequests;

namespace Kv.Actors.Tests.Node;

/// <summary>Tests which starts take the step for going back in time, and which keep the revision, the leases or the history.</summary>
public sealed class LostWritesTests
{
    private const string Force = "kv.cluster.force-new-cluster = on";
    private static readonly string[] _alone = ["a"], _three = ["a", "b", "c"];

    [Theory]
    [InlineData(1, 1, true)]
    [InlineData(3, 1, false)]
    [InlineData(3, 2, true)]
    public async Task Copied_directories_take_the_step_once_if_they_are_a_majority(int members, int copied, bool goesBack)
    {
        var names = _three[..members];
        await using var cluster = await TestCluster.BootstrapAsync(names: names);
        await WriteAsync(cluster);
        await cluster.StopAllAsync();
        Array.ForEach(names[..copied], name => ReplaceByCopy(cluster, name));

        await Task.WhenAll(names.Select(name => cluster.StartAsync(name, names)));
        var revision = await AssertContinuesAsync(cluster, goesBack);

        await cluster.StopAllAsync();
        await Task.WhenAll(names.Select(name => cluster.StartAsync(name, names)));
        Assert.Equal(revision + 1, await cluster.PutAsync("a", "k", "after a restart"));
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(3, true)]
    public async Task A_forced_start_takes_the_step_if_there_were_other_voters(int members, bool goesBack)
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: _three[..members]);
        await WriteAsync(cluster);
        await cluster.StopAllAsync();

        await cluster.StartAsync("a", more: Force);
        var revision = await AssertContinuesAsync(cluster, goesBack);

        await cluster.StopAllAsync();
        await cluster.StartAsync("a");
        await cluster.StopAllAsync();
        await cluster.StartAsync("a", more: Force);
        Assert.Equal(revision + 1, await cluster.PutAsync("a", "k", "forced again"));
    }

    [Fact]
    public async Task The_only_member_takes_the_step_if_it_is_forced_to_continue_without_its_log()
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: _alone);
        await WriteAsync(cluster);
        await cluster["a"].CheckpointAsync(TestContext.Current.CancellationToken);
        await cluster.PutAsync("a", "k", "lost");
        await cluster.StopAllAsync();
        Array.ForEach(Directory.GetFiles(cluster.PathOf("a"), "*.kvwal", SearchOption.AllDirectories), File.Delete);

        await cluster.StartAsync("a", more: Force);

        await AssertContinuesAsync(cluster, goesBack: true);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_restore_keeps_the_history_unless_another_cluster_has_used_its_revisions(bool hasStartedEmpty)
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: _alone);
        await WriteAsync(cluster);
        var backup = await cluster.BackUpAsync("a");
        if (hasStartedEmpty)
        {
            await cluster.StopAllAsync();
            cluster.LoseData("a");
            await cluster.StartAsync("a", _alone);
        }

        await cluster.PutAsync("a", "k", "lost");
        await cluster.StopAllAsync();
        cluster.Restore("a", _alone, backup);
        var restored = await cluster.StartAsync("a", _alone);

        Assert.Equal(hasStartedEmpty, restored.PublishedState.Current.Kv.IsCompacted(2));
        Assert.Equal(0, await RenewAsync(restored));
    }

    private static async Task WriteAsync(TestCluster cluster)
    {
        Assert.True((await cluster["a"].ProposeAsync<LeaseGrantResponse>(Grant(1, 3600))).Ok);
        Assert.True((await cluster["a"].ProposeAsync<PutResponse>(Put("lock", "held", lease: 1))).Ok);
        await cluster.ConvergedAsync();
    }

    /// <returns>The revision of a new write.</returns>
    private static async Task<long> AssertContinuesAsync(TestCluster cluster, bool goesBack)
    {
        const long FarAbove = 1_000_000_000;
        var revision = await cluster.PutAsync("a", "k", "v");
        Assert.Equal(goesBack, revision > FarAbove);
        Assert.Equal(goesBack, await RenewAsync(cluster["a"]) == 0);
        Assert.Equal("held", await cluster.GetAsync("a", "lock"));
        Assert.False(cluster["a"].PublishedState.Current.Kv.IsCompacted(1));
        return revision;
    }

    private static async Task<long> RenewAsync(KvNode node) => (await node.Leases.KeepAliveAsync(new LeaseId(1))).TtlSeconds;

    private static void ReplaceByCopy(TestCluster cluster, string name)
    {
        cluster.MoveData(name, $"{name}-original");
        var (from, to) = (cluster.PathOf($"{name}-original"), cluster.PathOf(name));
        foreach (var file in Directory.GetFiles(from, "*", SearchOption.AllDirectories))
        {
            var copy = new FileInfo(Path.Combine(to, Path.GetRelativePath(from, file)));
            copy.Directory!.Create();
            File.Copy(file, copy.FullName);
        }
    }
}
