namespace Kv.Actors.Raft;

/// <content>The leader's appends, snapshots and heartbeats.</content>
public sealed partial class RaftCore
{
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
            entries = _log.Slice(peer.Next, _log.LastIndex, _config.MaxMessageBytes);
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

    private void BroadcastHeartbeat()
    {
        var position = _reads.Seal();
        foreach (var peer in _peers.All)
        {
            if (peer.Id == _id)
            {
                continue;
            }

            var commit = Math.Min(peer.Match, SendableCommit);
            SendEarly(new RaftMessage.Heartbeat(commit, position) { From = _id, To = peer.Id, Term = Term });
            peer.SentHeartbeat(commit);
        }
    }
}
