using Kv.Actors.Model;

namespace Kv.Actors.Replication;

/// <summary>Determines which of etcd's three time-out errors applies to a request that was not answered in time.</summary>
/// <param name="Self">This member.</param>
/// <param name="Leader">The leader it knows, or 0.</param>
/// <param name="ElectedAt">When it learned of that leader.</param>
/// <param name="ElectionTimeout">Shortest time after which the loss of a leader is noticed.</param>
/// <param name="Voters">The ids of the voters.</param>
/// <param name="Peers">Connectivity of the other members.</param>
internal readonly record struct ProposalTimeoutReason(
    ulong Self, ulong Leader, MonotonicTime ElectedAt, TimeSpan ElectionTimeout, IReadOnlyList<ulong> Voters, PeerConnectivity Peers)
{
    /// <summary>Returns the error for a request made at <paramref name="since"/>.</summary>
    public KvError ErrorFor(MonotonicTime since)
    {
        // Before the current leader was elected, there may have been no leader for up to two election timeouts.
        if (ElectedAt != MonotonicTime.Never && since < ElectedAt && ElectedAt.Since(since) < 2 * ElectionTimeout)
        {
            return KvError.TimeoutDueToLeaderFail;
        }

        return Leader == 0 || IsConnectedSince(since) ? KvError.Timeout : KvError.TimeoutDueToConnectionLost;
    }

    private bool IsConnectedSince(MonotonicTime since)
    {
        if (Leader != Self)
        {
            return Peers.IsConnectedSince(new NodeId(Leader), since);
        }

        var connected = 0;
        foreach (var voter in Voters)
        {
            connected += voter == Self || Peers.IsConnectedSince(new NodeId(voter), since) ? 1 : 0;
        }

        return connected > Voters.Count / 2;
    }
}
