namespace Kv.Actors.Raft;

/// <content>
/// Commits on a follower. With three voters, the leader and one follower are a quorum. So a follower that waits for an entry needs to know only that the
/// leader has it on disk, and saves the round trip of acknowledgement and commit index.
/// <code>
///  follower                          leader
///  Propose ────────────────────────► appends entry 7, starts to write it
///  starts to write 7 ◄────────────── Append [7]
///                    ◄────────────── Append [], LeaderDurable 7     its write has ended
///  its write has ended: 7 is committed
/// </code>
/// </content>
public sealed partial class RaftCore
{
    private ulong _highestSentDurable;                 // as the leader: the highest entry that a follower may have committed itself
    private ulong _sentBeforeRestart;                  // as the leader: the same, for followers that have restarted since
    private ulong _leaderDurable;                      // as a follower: the highest entry that the leader has reported to be on its disk
    private ulong _leaderMatch;                        // as a follower: the last entry that is known to match the leader's log

    /// <summary>On the leader, the highest index that any member may know to be committed. A follower may have acknowledged that write already.</summary>
    internal ulong HighestPossibleCommit => Math.Max(_log.Committed, _highestSentDurable);

    /// <summary>Whether a follower may have committed an entry that is not committed here, before a read began.</summary>
    /// <param name="position">The read's batch. A follower that has answered its heartbeat has committed no entry that it did not have on disk then.</param>
    /// <param name="reader">The follower that has sent the read just now, with its last durable entry; default for none.</param>
    private bool MayFollowerBeAhead(ulong position, (Progress? Peer, ulong Stable) reader = default)
    {
        foreach (var peer in _peers.All)
        {
            var stable = ulong.MaxValue;
            if (peer == reader.Peer)
            {
                stable = reader.Stable;
            }
            else if (peer.ReadPosition >= position)
            {
                stable = peer.StableAtReadPosition;
            }

            if (Math.Min(peer.SentDurable, stable) > _log.Committed)
            {
                return true;
            }
        }

        return _sentBeforeRestart > _log.Committed;            // a disk may have lost an entry that its member had committed
    }

    /// <summary>Returns the entry that a follower may commit once it has it on disk; 0 if there is none, or nothing on the follower waits for it.</summary>
    /// <remarks>
    /// The leader decides, because the follower's membership may be out of date. No membership change is pending, so a later one comes after this entry and
    /// cannot take effect before the entry is committed.
    /// </remarks>
    private ulong DurableFor(Progress peer) =>
        Math.Min(_log.Stable, peer.AwaitedIndex) is var index && index > _log.Committed && _pendingConfIndex <= _log.Applied
            && _peers.IsQuorumWith(peer.Id) && _log.Matches(index, Term)
            ? index
            : 0;

    private bool NeedsDurable(Progress peer) => DurableFor(peer) > peer.SentDurable;

    private bool AnyNeedsDurable()
    {
        foreach (var peer in _peers.All)
        {
            if (NeedsDurable(peer))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Returns <see cref="DurableFor"/> for an append that is about to be sent, and records it.</summary>
    private ulong TellDurable(Progress peer)
    {
        var index = DurableFor(peer);
        peer.SentDurable = Math.Max(peer.SentDurable, index);
        _highestSentDurable = Math.Max(_highestSentDurable, index);
        return index;
    }

    /// <summary>Records what an accepted append says about the leader's log.</summary>
    private void LearnLeaderLog(ulong match, ulong durable)
    {
        (_leaderMatch, _leaderDurable) = (Math.Max(_leaderMatch, match), Math.Max(_leaderDurable, durable));
        CommitWithLeader();
    }

    private void ForgetLeaderLog() => _leaderMatch = _leaderDurable = _delayedAcknowledgement = 0;

    /// <summary>Commits the entries on both disks. As on the leader, only an entry of this term commits by counting (Raft paper §5.4.2).</summary>
    /// <remarks>This assumes that both copies are synced, and that the leader reports an entry only if the two members are a quorum for it.</remarks>
    private void CommitWithLeader()
    {
        var index = Math.Min(Math.Min(_leaderDurable, _leaderMatch), _log.Stable);
        if (index > _log.Committed && Role == Role.Follower && _log.Matches(index, Term))
        {
            _log.CommitTo(index);
        }
    }
}
