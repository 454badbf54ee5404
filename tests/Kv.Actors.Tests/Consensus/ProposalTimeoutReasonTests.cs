using Kv.Actors.Model;
using Kv.Actors.Replication;
using Xunit;

namespace Kv.Actors.Tests.Replication;

/// <summary>Tests etcd's three errors for a request that was not answered in time.</summary>
public sealed class ProposalTimeoutReasonTests
{
    private readonly PeerConnectivity _peers = new();

    private static MonotonicTime At(double seconds) => default(MonotonicTime).Plus(TimeSpan.FromSeconds(seconds));

    private ProposalTimeoutReason Cause(ulong leader, double electedAt) =>
        new(Self: 1, leader, At(electedAt), TimeSpan.FromSeconds(1), [1, 2, 3], _peers);

    [Fact]
    public void A_request_made_while_the_previous_leader_was_being_lost_blames_the_leader_loss()
    {
        _peers.Follow([new NodeId(2), new NodeId(3)]);
        _peers.Heard(new NodeId(2), At(0));
        Assert.Equal(KvError.TimeoutDueToLeaderFail, Cause(leader: 2, electedAt: 10).ErrorFor(At(9)));
        Assert.Equal(KvError.Timeout, Cause(leader: 2, electedAt: 10).ErrorFor(At(7.9)));
        Assert.Equal(KvError.Timeout, Cause(leader: 2, electedAt: 10).ErrorFor(At(10.1)));
    }

    [Fact]
    public void A_follower_that_was_cut_off_from_the_leader_since_blames_the_connection()
    {
        _peers.Follow([new NodeId(2), new NodeId(3)]);
        _peers.Heard(new NodeId(2), At(20));
        Assert.Equal(KvError.TimeoutDueToConnectionLost, Cause(leader: 2, electedAt: 1).ErrorFor(At(19)));
        Assert.Equal(KvError.Timeout, Cause(leader: 2, electedAt: 1).ErrorFor(At(21)));
    }

    [Fact]
    public void A_leader_that_was_cut_off_from_the_majority_blames_the_connection()
    {
        _peers.Follow([new NodeId(2), new NodeId(3)]);
        Assert.Equal(KvError.TimeoutDueToConnectionLost, Cause(leader: 1, electedAt: 1).ErrorFor(At(19)));
        _peers.Heard(new NodeId(3), At(5));
        Assert.Equal(KvError.Timeout, Cause(leader: 1, electedAt: 1).ErrorFor(At(19)));
    }

    [Fact]
    public void Without_a_leader_no_cause_is_given() => Assert.Equal(KvError.Timeout, Cause(leader: 0, electedAt: 1).ErrorFor(At(19)));
}
