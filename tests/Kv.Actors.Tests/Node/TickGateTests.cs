using Akka.Actor;
using Kv.Actors.Settings;
using Kv.Testing;
using Xunit;

namespace Kv.Actors.Tests.Node;

/// <summary>Tests that a <see cref="TestCluster"/> keeps its leader on a busy machine.</summary>
public sealed class TickGateTests
{
    /// <remarks>Suspends an actor instead of blocking its thread, because the dispatcher replaces a blocked thread for all other actors.</remarks>
    [Theory]
    [InlineData("raft", false)]
    [InlineData("journal", false)]
    [InlineData("peers", true)]
    public async Task A_leader_that_stalls_for_ten_election_timeouts_keeps_its_term(string actor, bool remote)
    {
        await using var cluster = await TestCluster.BootstrapAsync(remote, names: ["a", "b", "c"]);
        var name = await cluster.LeaderAsync();
        var leader = cluster[name];
        var before = leader.Status.Raft;
        var stalled = (IInternalActorRef)(actor switch
        {
            "raft" => leader.Actors.Raft,
            "journal" => Akka.Persistence.Persistence.Instance.Apply(leader.System).JournalFor(ReferenceConfig.JournalId),
            _ => leader.Actors.Peers,
        });

        stalled.Suspend();
        var put = cluster.PutAsync(name, "k", "v");
        var changedInStall = await Eventually.HoldsWithinAsync(10 * leader.Settings.ElectionTimeout, () => Task.FromResult(HasChanged()));
        stalled.Resume();
        await put;
        await cluster.ConvergedAsync();

        Assert.False(changedInStall, "the term or the leader changed during the stall");
        Assert.False(HasChanged(), "the term or the leader changed after the stall");

        bool HasChanged() => cluster.Nodes.Values.Any(node => node.Status.Raft.Term != before.Term || node.Status.Raft.Leader != before.Leader);
    }
}
