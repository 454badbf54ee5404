using Xunit;

namespace Kv.Actors.Tests.Node;

/// <summary>Tests Patroni's rule: within one cluster id, the term never falls.</summary>
public sealed class RestoredTermTests
{
    private static readonly string[] _alone = ["a"];

    [Fact]
    public async Task The_term_and_the_revision_rise_through_a_restore_and_a_put_back()
    {
        await using var cluster = await TestCluster.BootstrapAsync(names: _alone);
        var backup = await cluster.BackUpAsync("a");
        var seen = cluster["a"].Status.Header(revision: 0);
        await cluster.StopAllAsync();
        await StartAndCheckAsync();                            // an election that the backup lacks

        cluster.Restore("a", _alone, backup);
        await StartAndCheckAsync();

        Assert.False(cluster.Recovery("a").PutBack(1));
        cluster.Recovery("a").ForceNewCluster();
        await StartAndCheckAsync();

        cluster.LoseData("a");
        cluster.Restore("a", _alone, backup);
        await StartAndCheckAsync();

        async Task StartAndCheckAsync()
        {
            var node = await cluster.StartAsync("a", _alone);
            var header = node.Status.Header(await cluster.PutAsync("a", "k", "v"));
            Assert.Equal(seen.ClusterId, header.ClusterId);
            Assert.InRange(header.RaftTerm, seen.RaftTerm + 1, ulong.MaxValue);
            Assert.InRange(header.Revision, seen.Revision + 1, long.MaxValue);
            seen = header;
            await cluster.StopAllAsync();
        }
    }
}
