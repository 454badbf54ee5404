using System.Collections.Immutable;

namespace Kv.Actors.Raft;

/// <content>The leader's appends, snapshots and heartbeats.</content>
public sealed partial class RaftCore
{
    /// <summary>The learners that are replicas. This only saves the leader messages, so the list may be out of date.</summary>
    /// <remarks>
    /// A replica can use an entry only once it is committed, and its acknowledgement decides nothing. So it gets the entry together with the commit index, in
    /// one message, when the voters are done.
    /// </remarks>
    internal ImmutableArray<ulong> Replicas { get; set; } = [];

    /// <summary>Whether this node is a replica, and has not been promoted.</summary>
    internal bool IsReplica => _config.IsReplica && !_peers.Conf.IsVoter(_id);

    private bool IsReplicaPeer(Progress peer) => peer.IsLearner && Replicas.Contains(peer.Id);

    /// <summary>Whether this leader has committed its whole log, and a follower would learn of that only from the next append or heartbeat.</summary>
    internal bool WithholdsCommit()
    {
        if (Role != Role.Leader || _log.Committed < _log.LastIndex)
        {
            return false;
        }

        foreach (var peer in _peers.All)
        {
            if (peer.CanWaitForCommit && peer.MayMissCommit(SendableCommit))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Sends the commit index to the followers that lack it.</summary>
    internal void AnnounceCommit()
    {
        foreach (var peer in _peers.All)
        {
            peer.Await(SendableCommit);
        }

        _broadcastAppend = Role == Role.Leader;
    }

    /// <summary>
    /// Whether to send a follower a message only to report a commit: the follower waits for it, or it may be a membership change. Otherwise such messages would
    /// be half of all messages with a single writer.
    /// </summary>
    private bool NeedsCommit(Progress peer) =>
        peer.MayMissCommit(SendableCommit) && (!peer.CanWaitForCommit || _log.FirstCommittedConfChange(peer.SentCommit) > 0);

    private void SendAllAppends(Progress peer)
    {
        while (SendAppend(peer, evenIfEmpty: false))
        {
            // continues while there is something to send and room in the window
        }
    }

    /// <summary>Sends the next entries, or a snapshot if they are gone.</summary>
    /// <returns>Whether an append was sent.</returns>
    private bool SendAppend(Progress peer, bool evenIfEmpty)
    {
        if (peer.IsPaused)
        {
            return false;
        }

        var prevIndex = peer.Next - 1;
        if (!_log.TryTerm(prevIndex, out var prevTerm))
        {
            SendSnapshot(peer);
            return false;
        }

        // When the window is full, only empty appends are sent. A follower that has lost the earlier ones then reports it.
        LogSlice entries = default;
        if (peer.State != ProgressState.Replicate || !peer.Inflights.IsFull)
        {
            var last = IsReplicaPeer(peer) ? SendableCommit : _log.LastIndex;
            entries = _log.Slice(peer.Next, last, _config.MaxMessageBytes);
        }

        if (entries.Count == 0 && !evenIfEmpty)
        {
            return false;
        }

        var bytes = 0L;
        foreach (var entry in entries)
        {
            bytes += entry.Size;
        }

        var commit = SendableCommit;
        SendEarly(new RaftMessage.Append(prevIndex, prevTerm, entries, commit)
        {
            From = _id,
            To = peer.Id,
            Term = Term,
            PrevElection = _log.Terms.ElectionAt(prevIndex),
            LeaderDurable = TellDurable(peer),
        });
        peer.Sent(entries.Count, bytes, commit);
        return true;
    }

    /// <summary>
    /// Sends the commit index of a membership change together with the write that makes it durable. Once the change is applied,
    /// members that it removes are no longer peers and would never learn of it.
    /// </summary>
    private void TellCommitLate()
    {
        foreach (var peer in _peers.All)
        {
            var prevIndex = peer.Next - 1;
            if (peer.Id == _id || peer.State == ProgressState.Snapshot || !_log.TryTerm(prevIndex, out var prevTerm))
            {
                continue;
            }

            SendLate(new RaftMessage.Append(prevIndex, prevTerm, default, _log.Committed)
            {
                From = _id,
                To = peer.Id,
                Term = Term,
                PrevElection = _log.Terms.ElectionAt(prevIndex),
            });
            peer.Sent(0, 0, _log.Committed);
        }
    }

    private void SendSnapshot(Progress peer)
    {
        if (!peer.RecentActive)
        {
            return;                // it would not arrive; the answer to a later heartbeat causes another attempt
        }

        if (_log.Snapshot.Index == 0 || _log.Snapshot.Index < _log.BaseIndex || !_log.Snapshot.ConfState.IsMember(peer.Id))
        {
            // The snapshot is too old for the log to continue from it, or older than the peer's membership, and the peer would ignore it.
            SnapshotWanted = true;
            return;
        }

        SendEarly(new RaftMessage.InstallSnapshot(_log.Snapshot) { From = _id, To = peer.Id, Term = Term });
        peer.BecomeSnapshot(_log.Snapshot.Index);
    }

    /// <param name="isForReads">Whether it only confirms reads, which replicas cannot do.</param>
    private void BroadcastHeartbeat(bool isForReads = false)
    {
        var position = _reads.Seal();
        foreach (var peer in _peers.All)
        {
            if (peer.Id == _id || (isForReads && IsReplicaPeer(peer)))
            {
                continue;
            }

            var commit = Math.Min(peer.Match, SendableCommit);
            SendEarly(new RaftMessage.Heartbeat(commit, position) { From = _id, To = peer.Id, Term = Term });
            peer.SentHeartbeat(commit);
        }
    }
}
