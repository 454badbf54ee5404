namespace Kv.Actors.Raft;

/// <summary>A message that contradicts what this node knows for certain: its sender, or this node, has lost or mixed up part of its state.</summary>
/// <param name="From">The sender.</param>
/// <param name="Reason">The contradiction, with the numbers.</param>
public sealed record PeerContradiction(ulong From, string Reason);

public sealed partial class RaftCore
{
    private readonly List<PeerContradiction> _contradictions = [];
    private (ulong Term, ulong Vote) _resumed;

    /// <summary>Number of messages dropped since the start because they contradict this node's state.</summary>
    public long Contradictions { get; private set; }

    /// <summary>
    /// Whether this node's log has lost entries that it acknowledged (see <see cref="ResumeInDoubt"/>). It then votes and campaigns only for logs at least as
    /// long as the one that it was told of, until its own log is that long.
    /// </summary>
    public bool IsCatchingUpForVote => LeastLogForVote != default;

    /// <summary>Term and index of the last entry of the shortest log that this node votes for; both 0 unless <see cref="IsCatchingUpForVote"/>.</summary>
    public (ulong Term, ulong Index) LeastLogForVote { get; private set; }

    /// <summary>
    /// Whether the term and vote with which the node resumed after a doubt are on disk. From then on, a restart need not ask the others again.
    /// </summary>
    public bool IsResumptionDurable => _durable.Term > _resumed.Term || (_durable.Term == _resumed.Term && _durable.Vote == _resumed.Vote);

    /// <summary>Takes the messages that were dropped because they contradict this node's state.</summary>
    public IReadOnlyList<PeerContradiction> TakeContradictions()
    {
        if (_contradictions.Count == 0)
        {
            return [];
        }

        PeerContradiction[] taken = [.. _contradictions];
        _contradictions.Clear();
        return taken;
    }

    /// <summary>
    /// Resumes a node whose disk may have lost votes and acknowledgements, once enough other nodes have reported their state. It does not vote in a term that
    /// any of them has seen, and votes only for logs that contain everything it may have acknowledged.
    /// </summary>
    /// <param name="term">The highest term that the others have seen.</param>
    /// <param name="lastTerm">The term of the last entry of the most up-to-date log among them.</param>
    /// <param name="lastIndex">That entry's index.</param>
    public void ResumeInDoubt(ulong term, ulong lastTerm, ulong lastIndex)
    {
        BecomeFollower(Math.Max(term, Term), RaftConfig.None);
        if (Vote == RaftConfig.None)
        {
            Vote = _id;                                        // it may have forgotten a vote in this term, so it gives no other
        }

        _resumed = (Term, Vote);
        LeastLogForVote = _log.IsBehind(lastIndex, lastTerm) ? (lastTerm, lastIndex) : default;
    }

    /// <summary>Resumes a node that had not regained its lost entries when it stopped: it still votes only for logs that have them.</summary>
    /// <param name="leastLog">The value of <see cref="LeastLogForVote"/> at that time.</param>
    public void ResumeCatchingUp((ulong Term, ulong Index) leastLog)
    {
        LeastLogForVote = leastLog;
        EndCatchingUpForVote();
    }

    /// <summary>Handles the restart of a member. If it has lost entries that it had acknowledged, the leader sends them again.</summary>
    /// <param name="id">The member.</param>
    /// <param name="lastIndex">Index of its last entry.</param>
    /// <param name="terms">The elections that its entries come from.</param>
    /// <returns>The last entry it had acknowledged to this leader; 0 on other roles and for nodes outside the configuration.</returns>
    public ulong PeerRestarted(ulong id, ulong lastIndex, TermHistory terms)
    {
        ArgumentNullException.ThrowIfNull(terms);
        if (id == Leader)
        {
            ForgetLeaderLog();                         // its disk may have lost the entries that it reported
        }

        if (id == _id || ProgressOf(id) is not { } peer)
        {
            return 0;
        }

        _sentBeforeRestart = Math.Max(_sentBeforeRestart, peer.SentDurable);
        var match = peer.Match;
        if (match > lastIndex || !_log.Terms.AgreesWith(terms, match))
        {
            var active = peer.RecentActive;
            peer.Reset(match: 0, next: Math.Min(lastIndex, _log.LastIndex) + 1);
            peer.RecentActive = active;
        }

        return match;
    }

    /// <summary>Stops counting a member's vote and acknowledgements, because another process may have taken its place.</summary>
    internal void ForgetPromisesOf(ulong id)
    {
        if (Role == Role.Candidate)
        {
            BecomeFollower(Term, RaftConfig.None);
        }

        ProgressOf(id)?.Reset(match: 0, next: _log.LastIndex + 1);
    }

    /// <summary>Whether a log with this last entry may get this node's vote, given what this node may have lost.</summary>
    private bool MayWinVote(ulong lastIndex, ulong lastTerm) =>
        lastTerm > LeastLogForVote.Term || (lastTerm == LeastLogForVote.Term && lastIndex >= LeastLogForVote.Index);

    /// <summary>
    /// Whether the candidate's last entry is from another election of the same term, which had two leaders because a disk lost a vote. The length of its log
    /// then proves nothing. Every node with a committed entry of one election refuses candidates of the other, so they cannot win.
    /// </summary>
    private bool IsOfAnotherElection(RaftMessage.VoteRequest request) =>
        request.LastTerm == _log.LastTerm && request.LastElection != 0 && _log.Terms.ElectionAt(_log.LastIndex) is var own
            && own != 0 && own != request.LastElection;

    private void EndCatchingUpForVote()
    {
        if (IsCatchingUpForVote && _log.Stable == _log.LastIndex && MayWinVote(_log.LastIndex, _log.LastTerm))
        {
            LeastLogForVote = default;
        }
    }

    /// <summary>Drops a message that contradicts this node's state, and records it for <see cref="TakeContradictions"/>.</summary>
    private bool IsContradiction(RaftMessage message)
    {
        if (message.Term < Term || WhyImpossible(message) is not { } reason)
        {
            return false;
        }

        Contradictions++;
        if (_contradictions.Count < 16)
        {
            _contradictions.Add(new PeerContradiction(message.From, reason));
        }

        return true;
    }

    private string? WhyImpossible(RaftMessage message)
    {
        if (message.Term == Term && Role == Role.Leader && IsFromLeader(message))
        {
            return $"two leaders in term {Term}: {_id} and {message.From}";
        }

        return message switch
        {
            RaftMessage.AppendAccepted accepted when message.Term == Term && Role == Role.Leader && accepted.Index > _log.LastIndex =>
                $"{message.From} acknowledges entry {accepted.Index}, the log of the leader ends at {_log.LastIndex}",
            RaftMessage.Heartbeat heartbeat when heartbeat.Commit > _log.LastIndex =>
                $"leader {message.From} expects entry {heartbeat.Commit} here, but the log ends at {_log.LastIndex}",
            RaftMessage.Append append => WhyImpossible(append),
            RaftMessage.InstallSnapshot install when install.Meta.Index <= _log.Committed && !_log.Terms.AgreesWith(install.Meta.Terms, install.Meta.Index) =>
                $"the snapshot of leader {message.From} at entry {install.Meta.Index} contradicts the entries committed here",
            RaftMessage.Propose propose => WhyImpossible(propose),
            _ => null,
        };
    }

    private string? WhyImpossible(RaftMessage.Append append)
    {
        if (append.PrevIndex > 0 && append.PrevIndex <= _log.Committed && append.PrevElection != 0
            && _log.Terms.ElectionAt(append.PrevIndex) is var own && own != 0 && own != append.PrevElection)
        {
            return $"entry {append.PrevIndex}, committed here, differs on leader {append.From}";
        }

        var (index, term) = (append.PrevIndex, append.PrevTerm);
        foreach (var entry in append.Entries)
        {
            if (entry.Index != ++index || entry.Term < term || entry.Term > append.Term)
            {
                return $"leader {append.From} sends entry {entry.Term}/{entry.Index} after {term}/{index - 1} in term {append.Term}";
            }

            term = entry.Term;
            if (index <= _log.Committed && index > _log.BaseIndex && !_log.Has(entry))
            {
                return $"entry {index}, committed here, differs on leader {append.From}";
            }
        }

        return null;
    }

    private static string? WhyImpossible(RaftMessage.Propose propose)
    {
        if (propose.Entries.Count == 0)
        {
            return $"an empty proposal from {propose.From}";
        }

        foreach (var entry in propose.Entries)
        {
            try
            {
                if (entry.Type == EntryType.TermStart || (entry.IsConfChange && RaftWire.DecodeConfChange(entry) is null))
                {
                    return $"{propose.From} proposes an entry that only a leader may create";
                }
            }
            catch (RaftWireException unreadable)
            {
                return $"{propose.From} proposes a membership change that cannot be read: {unreadable.Message}";
            }
        }

        return null;
    }
}
