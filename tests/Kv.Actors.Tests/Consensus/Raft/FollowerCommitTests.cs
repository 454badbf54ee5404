using Kv.Actors.Raft;
using Xunit;

namespace Kv.Actors.Tests.Raft;

/// <summary>Tests that a follower commits its writes and confirms its reads with the leader alone, but only where the two are a quorum.</summary>
public sealed class FollowerCommitTests
{
    private CoreCluster _nodes = new(new ConfState([1, 2, 3]));

    [Theory]
    [InlineData(1UL, 2UL)]
    [InlineData(2UL, 1UL)]
    public void A_follower_commits_its_write_once_both_disks_have_it(ulong first, ulong second)
    {
        Forward();
        _nodes.Sync(first);
        _nodes.Deliver(1, 2);
        Assert.Equal(11UL, _nodes[2].Log.Committed);
        _nodes.Sync(second);
        _nodes.Deliver(1, 2);
        Assert.Equal((12UL, 11UL), (_nodes[2].Log.Applied, _nodes[1].Log.Committed));
    }

    [Fact]
    public void A_read_at_another_member_waits_for_a_write_that_only_a_follower_knows_to_be_committed()
    {
        ForwardAndSyncBoth();
        _nodes[1].ReadIndex(7);
        _nodes[3].ReadIndex(8);
        _nodes.Deliver(3, 1);
        _nodes.Deliver(1, 3);
        _nodes.Deliver(3, 1);
        Assert.Empty(_nodes.ReadsOf(1).Concat(_nodes.ReadsOf(3)));
        _nodes.Settle();
        Assert.Equal([12UL, 12UL], _nodes.ReadsOf(1).Concat(_nodes.ReadsOf(3)));
    }

    /// <summary>Lease renewals are confirmed like reads, so they would otherwise fail, and the leases expire.</summary>
    [Fact]
    public void Reads_do_not_wait_for_a_followers_stalled_disk_while_the_third_member_is_down()
    {
        Forward();
        _nodes.Sync(1);
        _nodes.Deliver(1, 2);
        _nodes[1].ReadIndex(7);
        _nodes[2].ReadIndex(8);
        _nodes.Deliver(1, 2);
        _nodes.Deliver(2, 1);
        _nodes.Deliver(1, 2);
        Assert.Equal([11UL, 11UL], _nodes.ReadsOf(1).Concat(_nodes.ReadsOf(2)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_read_waits_for_a_followers_commit_whose_acknowledgement_was_lost(bool losesEntry)
    {
        ForwardAndSyncBoth();
        if (losesEntry)
        {
            _nodes[1].PeerRestarted(2, lastIndex: 11, TermHistory.Empty);
        }

        _nodes[1].ReadIndex(7);
        _nodes.Deliver(1, 2);
        _nodes.Deliver(2, 1, message => message switch
        {
            RaftMessage.AppendAccepted accepted => accepted with { Index = 0 },
            RaftMessage.HeartbeatReply reply when losesEntry => reply with { Stable = 11 },
            _ => message,
        });
        Assert.Empty(_nodes.ReadsOf(1));
        _nodes.Settle();
        Assert.Equal([12UL], _nodes.ReadsOf(1));
    }

    [Fact]
    public void A_follower_that_waits_for_nothing_gets_no_extra_message()
    {
        _nodes[1].Propose(new byte[] { 1 });
        _nodes.Deliver(1, 2);
        _nodes.Sync(1);
        Assert.Empty(_nodes.Deliver(1, 2));
    }

    [Fact]
    public void A_leader_that_may_not_send_to_a_waiting_follower_becomes_idle()
    {
        _nodes[1].ReportUnreachable(2);
        Forward();
        _nodes.Sync(1);
        Assert.True(_nodes[1].ProgressOf(2)!.IsPaused);
        Assert.False(_nodes[1].HasReady);
    }

    [Theory]
    [MemberData(nameof(NoQuorumOfTwo))]
    public void A_follower_commits_and_confirms_nothing_where_it_is_no_quorum_with_the_leader(ulong[] voters, ulong[] learners)
    {
        _nodes = new CoreCluster(new ConfState([.. voters], [.. learners]));
        ForwardAndSyncBoth();
        _nodes[2].ReadIndex(7);
        _nodes.Deliver(2, 1);
        _nodes.Deliver(1, 2);
        Assert.Equal(11UL, _nodes[2].Log.Committed);
        Assert.Empty(_nodes.ReadsOf(2));
    }

    public static TheoryData<ulong[], ulong[]> NoQuorumOfTwo => new() { { [1, 2, 3, 4], [] }, { [1, 2, 3, 4, 5], [] }, { [1, 3, 4], [2] } };

    [Fact]
    public void A_follower_commits_nothing_while_a_membership_change_is_pending()
    {
        _nodes[1].ProposeConfChange(new ConfChange(ConfChangeType.AddNode, 4));
        ForwardAndSyncBoth();
        _nodes.Sync(1);
        _nodes.Deliver(1, 2);
        Assert.Equal((13UL, 13UL, 11UL), (_nodes[1].Log.Stable, _nodes[2].Log.Stable, _nodes[2].Log.Committed));
    }

    /// <summary>The leader's disk may have been rolled back, and the follower's handshake has told it of no copy of the entry.</summary>
    [Fact]
    public void A_follower_no_longer_counts_the_disk_of_a_leader_that_has_restarted()
    {
        Forward();
        _nodes.Sync(1);
        _nodes.Deliver(1, 2);
        _nodes[2].PeerRestarted(1, lastIndex: 11, TermHistory.Empty);
        _nodes.Sync(2);
        Assert.Equal(11UL, _nodes[2].Log.Committed);
    }

    [Fact]
    public void A_follower_that_has_entered_a_later_term_commits_nothing_of_the_old_leader()
    {
        Forward();
        _nodes.Sync(1);
        _nodes.Deliver(1, 2);
        _nodes[2].Step(new RaftMessage.VoteRequest(false, 11, 2, Transfer: true, 0, 0) { From = 3, To = 2, Term = 3 });
        _nodes.Sync(2);
        Assert.Equal(11UL, _nodes[2].Log.Committed);
    }

    [Fact]
    public void A_read_at_a_follower_takes_one_round_trip_and_brings_the_commit_index()
    {
        _nodes[2].CommitCanWait = true;
        _nodes[1].Propose(new byte[] { 1 });
        _nodes.Settle();
        Assert.Equal(11UL, _nodes[2].Log.Committed);
        _nodes[2].ReadIndex(7);
        _nodes.Deliver(2, 1);
        _nodes.Deliver(1, 2);
        Assert.Equal([12UL], _nodes.ReadsOf(2));
        Assert.Equal(12UL, _nodes[2].Log.Applied);
    }

    [Theory]
    [InlineData(0UL)]                                          // release 0.1.0 sends no term
    [InlineData(1UL)]
    [InlineData(3UL)]
    public void A_read_from_another_or_an_unknown_term_takes_a_heartbeat_round(ulong term)
    {
        _nodes[2].ReadIndex(7);
        _nodes.Deliver(2, 1, message => message is RaftMessage.ReadIndex read ? read with { SenderTerm = term } : message);
        _nodes.Deliver(1, 2);
        Assert.Empty(_nodes.ReadsOf(2));
        _nodes.Settle();
        Assert.Equal([11UL], _nodes.ReadsOf(2));
    }

    [Fact]
    public void A_follower_that_ignores_the_leaders_disk_as_release_0_1_0_does_gets_the_commit_without_a_heartbeat()
    {
        Forward();
        _nodes.Sync(1);
        _nodes.Deliver(1, 2, static message => message is RaftMessage.Append append ? append with { LeaderDurable = 0 } : message);
        _nodes.Sync(2);
        Assert.Equal(11UL, _nodes[2].Log.Committed);
        _nodes.Deliver(2, 1);
        _nodes.Deliver(1, 2, static message => message is RaftMessage.Append append ? append with { LeaderDurable = 0 } : message);
        Assert.Equal(12UL, _nodes[2].Log.Committed);
    }

    /// <summary>Sends a write from node 2 to the leader, and its entry back. Both have begun to write it.</summary>
    private void Forward()
    {
        _nodes[2].Propose(new byte[] { 1 });
        _nodes.Deliver(2, 1);
        _nodes.Deliver(1, 2);
    }

    private void ForwardAndSyncBoth()
    {
        Forward();
        _nodes.Sync(1);
        _nodes.Sync(2);
        _nodes.Deliver(1, 2);
    }
}
