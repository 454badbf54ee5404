using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Interop.Sites;

/// <summary>Tests <c>--replica</c> and <c>--leader-priority</c> beside members of release 0.4.0.</summary>
[SystemTier(Suite.Releases)]
public sealed class MixedReleaseTests
{
    [InteropFact("etcdctl", "curl")]
    public async Task A_replica_is_refused_and_a_priority_waits_until_the_members_are_updated()
    {
        await using var cluster = new SiteCluster("1112");
        var released = await ReleasedBuild.AssemblyAsync(ReleasedBuild.LastWithoutReplicas);
        foreach (var name in "abc")
        {
            cluster[name].Build = released;
        }

        await cluster.StartVotersAsync(static _ => []);
        await cluster['c'].TerminateAsync();
        await cluster.RepeatAsync('a', "etcdctl put leader elected");      // without a leader, c could win the election
        await UpdateAsync('c', "--leader-priority=1");
        await cluster['c'].LogHasAsync("--leader-priority has no effect yet: the leader runs release 0.4.0 or older");
        await cluster.RepeatAsync('a', $"etcdctl member add d --learner --peer-urls={cluster['d'].AdvertisedPeerUrl}");
        cluster['d'].UseFlags("--replica");
        cluster['d'].EnsureStarted();
        cluster['d'].ExpectExit();
        await cluster['d'].LogHasAsync("--replica needs release 0.5.0 or later on all members: update member");
        Assert.Equal(1, await cluster['d'].EndAsync());
        await cluster.DoAsync('a', "etcdctl put k v");

        await UpdateAsync('a');
        await UpdateAsync('b');
        await cluster.StartAsync('d', "--replica");
        await cluster.UntilLeadsAsync('c');
        Assert.Equal("v\n", await cluster.RepeatAsync('d', "etcdctl get k --print-value-only"));

        await cluster['a'].TerminateAsync();
        cluster['a'].Build = released;
        var refused = await Assert.ThrowsAsync<InvalidOperationException>(cluster['a'].LaunchAsync);
        Assert.Contains("0.5.0", refused.Message, StringComparison.Ordinal);

        Task UpdateAsync(char name, params string[] flags)
        {
            cluster[name].Build = null;
            return cluster.StartAsync(name, flags);
        }
    }
}
