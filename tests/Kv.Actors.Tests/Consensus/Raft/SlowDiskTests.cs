using Kv.Actors.Raft;
using Xunit;

namespace Kv.Actors.Tests.Raft;

/// <summary>Tests how far a node gets ahead of its own disk.</summary>
public sealed class SlowDiskTests
{
    private readonly CoreCluster _nodes = new(new ConfState([1, 2, 3]), maxUnsyncedBytes: 2500);

    [Fact]
    public void A_leader_commits_and_applies_without_its_own_disk_up_to_the_limit()
    {
        for (var i = 0; i < 3; i++)
        {
            _nodes[1].Propose(new byte[1000]);
            ReplicateWithoutLeaderDisk();
        }

        var log = _nodes[1].Log;
        Assert.Equal((11UL, 13UL, 13UL, 14UL), (log.Stable, log.Committed, log.Applied, log.LastIndex));
        _nodes.Sync(1);
        Assert.Equal((12UL, 14UL), (log.Stable, log.Applied));
    }

    [Fact]
    public void A_follower_applies_without_its_own_disk_up_to_the_limit()
    {
        for (var i = 0; i < 3; i++)
        {
            _nodes[1].Propose(new byte[1000]);
            _nodes.Sync(1);
            _nodes.Deliver(1, 3);
            _nodes.Sync(3);
            _nodes.Deliver(3, 1);
            _nodes.Deliver(1, 2);
        }

        var log = _nodes[2].Log;
        Assert.Equal((11UL, 13UL, 14UL), (log.Stable, log.Applied, log.Committed));
    }

    /// <summary>A removed member stops when it learns of the commit, so a restart of the leader must not lose that commit.</summary>
    [Fact]
    public void A_membership_change_and_the_entries_after_it_wait_for_the_own_disk()
    {
        _nodes[1].Propose(new byte[1]);
        _nodes[1].ProposeConfChange(new ConfChange(ConfChangeType.RemoveNode, 3));
        _nodes[1].Propose(new byte[1]);
        ReplicateWithoutLeaderDisk();
        Assert.Equal((14UL, 12UL), (_nodes[1].Log.Committed, _nodes[1].Log.Applied));
        _nodes.Sync(1);                                        // the entries
        Assert.Equal(12UL, _nodes[1].Log.Applied);
        _nodes.Sync(1);                                        // their commit
        Assert.Equal(14UL, _nodes[1].Log.Applied);
    }

    [Fact]
    public void Appends_that_arrive_during_a_write_get_one_acknowledgement()
    {
        for (var i = 0; i < 5; i++)
        {
            _nodes[1].Propose(new byte[1]);
            _nodes.Deliver(1, 2);
        }

        _nodes.Sync(2);
        _nodes.Sync(2);
        Assert.Equal([12UL, 16UL], _nodes.Deliver(2, 1).Cast<RaftMessage.AppendAccepted>().Select(static accepted => accepted.Index));
    }

    private void ReplicateWithoutLeaderDisk()
    {
        foreach (var follower in (ulong[])[2, 3])
        {
            _nodes.Deliver(1, follower);
            _nodes.Sync(follower);
            _nodes.Deliver(follower, 1);
        }
    }
}
