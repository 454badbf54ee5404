using Kv.Actors.Raft;
using Xunit;

namespace Kv.Actors.Tests.Raft;

/// <summary>Node 4 is a replica, and node 5 a plain learner.</summary>
public sealed class ReplicaMessageTests
{
    private readonly CoreCluster _nodes = new(new ConfState([1, 2, 3], [4, 5]), replica: 4);

    [Fact]
    public void A_replica_gets_a_write_in_one_message_once_it_is_committed()
    {
        _nodes[1].Propose(new byte[1]);
        Assert.Empty(_nodes.Deliver(1, 4));
        Assert.Single(_nodes.Deliver(1, 5));

        _nodes.Sync(1);
        _nodes.Deliver(1, 2);
        _nodes.Sync(2);
        _nodes.Deliver(2, 1);

        var append = Assert.IsType<RaftMessage.Append>(Assert.Single(_nodes.Deliver(1, 4)));
        Assert.Equal((1, 12UL, 12UL), (append.Entries.Count, append.Commit, _nodes[4].Log.Applied));
        _nodes.Sync(4);
        _nodes.Deliver(4, 1);
        Assert.Empty(_nodes.Deliver(1, 4));
    }

    [Fact]
    public void The_voters_alone_confirm_a_replicas_read()
    {
        _nodes[4].ReadIndex(7);
        _nodes.Deliver(4, 1);
        Assert.Empty(_nodes.Deliver(1, 4));
        Assert.Empty(_nodes.ReadsOf(4));

        _nodes.Settle();
        Assert.Equal([11UL], _nodes.ReadsOf(4));
    }

    [Fact]
    public void A_replica_forgets_a_silent_leader_without_campaigning_and_a_plain_learner_keeps_it()
    {
        for (var tick = 0; tick < 20; tick++)
        {
            _nodes[4].Tick();
            _nodes[5].Tick();
        }

        Assert.Equal((RaftConfig.None, Role.Follower, 2UL), (_nodes[4].Leader, _nodes[4].Role, _nodes[4].Term));
        Assert.Equal(1UL, _nodes[5].Leader);

        _nodes[1].Tick();
        _nodes.Settle();
        Assert.Equal(1UL, _nodes[4].Leader);
    }
}
