using Kv.Actors.Raft;
using static Kv.Actors.Raft.RaftBugException;

namespace Kv.Testing.Raft;

/// <summary>
/// Checks Raft's safety properties on each node and between nodes, and throws at the first violation. For tests and simulations,
/// which report every step.
/// </summary>
/// <remarks>
/// Keeps all observations of all nodes, so it detects contradictions over time and across restarts. Each check examines only new state, so the cost
/// grows with the number of events and not with the length of the logs. The five safety properties are those in figure 3 of the Raft paper.
/// </remarks>
/// <param name="origin">The index of a snapshot that all nodes begin with, 0 for none.</param>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class RaftInvariants(ulong origin = 0)
{
    private readonly Dictionary<ulong, ulong> _leaders = [];
    private readonly Dictionary<(ulong Term, ulong Voter), ulong> _votes = [];
    private readonly Dictionary<(ulong Index, ulong Term), (ulong PrevTerm, Entry Entry)> _entries = [];
    private readonly Dictionary<ulong, ConfState> _confs = [];
    private readonly Dictionary<ulong, Seen> _seen = [];
    private readonly List<(Entry Entry, ulong InTerm)> _committed = [];

    /// <summary>Whether a majority lost the end of the log while some node still has it, so that its entries differ from the others'.</summary>
    public bool HasLostEnd { get; set; }

    /// <summary>The highest index seen committed on any node.</summary>
    public ulong Committed => origin + (ulong)_committed.Count;

    /// <summary>Returns an entry that was seen committed.</summary>
    public Entry CommittedAt(ulong index) => Known(index).Entry;

    /// <summary>Checks a node after any change.</summary>
    /// <exception cref="RaftBugException">An invariant is violated. The message names it, with the node and the values.</exception>
    public void Check(RaftCore node)
    {
        if (!_seen.TryGetValue(node.Id, out var seen))
        {
            _seen.Add(node.Id, seen = new Seen());
        }

        Assert(
            HasLostEnd || node.Contradictions == seen.Contradictions,
            $"{node.Id} was told what cannot be true, {node.Contradictions - seen.Contradictions} times");
        seen.Contradictions = node.Contradictions;
        CheckMarks(node, seen);
        CheckLog(node, seen);
        CheckCommitted(node, seen);
        CheckRole(node, seen);
        (seen.Term, seen.Vote, seen.Role, seen.Commit, seen.Applied) =
            (node.Term, node.Vote, node.Role, node.Log.Committed, node.Log.Applied);
        (seen.LastIndex, seen.LastTerm) = (node.Log.LastIndex, node.Log.LastTerm);
    }

    /// <summary>Forgets a node's unwritten state after a restart: its indexes may fall, but its messages and committed entries still count.</summary>
    public void Restarted(ulong id) => _seen.Remove(id);

    /// <summary>
    /// Forgets all votes and everything after a committed entry, because a majority of disks lost them. Different entries may follow, even in terms
    /// that were used before.
    /// </summary>
    public void Forget(ulong after)
    {
        _committed.RemoveRange((int)(after - origin), (int)(Committed - after));
        _leaders.Clear();
        _votes.Clear();
        _entries.Clear();
        _seen.Clear();
        foreach (var index in _confs.Keys.Where(index => index > after).ToList())
        {
            _confs.Remove(index);
        }
    }

    /// <summary>Records a message that a node has sent. A vote is binding forever.</summary>
    /// <exception cref="RaftBugException">The node voted for two candidates in one term.</exception>
    public void Sent(RaftMessage message)
    {
        if (message is not RaftMessage.VoteReply { Pre: false, Granted: true } vote)
        {
            return;
        }

        if (_votes.TryAdd((vote.Term, vote.From), vote.To))
        {
            return;
        }

        Assert(_votes[(vote.Term, vote.From)] == vote.To,
            $"double vote: {vote.From} voted for {_votes[(vote.Term, vote.From)]} and {vote.To} in term {vote.Term}");
    }

    /// <summary>Records that a node applied a membership change: all nodes must arrive at the same membership at its index.</summary>
    /// <exception cref="RaftBugException">Another node computed a different membership, or the change violated the rules of joint consensus.</exception>
    public void ConfApplied(ulong id, ulong index, ConfState before, ConfState after)
    {
        if (!_confs.TryAdd(index, after))
        {
            Assert(_confs[index].Equals(after), $"{id} has {after} at {index}, others {_confs[index]}");
            return;
        }

        if (before.Voters.IsEmpty)
        {
            return;
        }

        Assert(!before.IsJoint || !after.IsJoint, $"{id} went from joint to joint at {index}");
        if (before.IsJoint || after.IsJoint)
        {
            return;
        }

        var differing = before.Voters.Except(after.Voters).Count() + after.Voters.Except(before.Voters).Count();
        Assert(differing <= 1, $"{id} changed {differing} voters at {index} in one step: {before} to {after}");
    }

    private static void CheckMarks(RaftCore node, Seen seen)
    {
        var log = node.Log;
        Assert(log.Applied <= log.Applying && log.Applying <= log.Committed && log.Committed <= log.LastIndex,
            $"{node.Id}: applied {log.Applied}, applying {log.Applying}, committed {log.Committed}, last {log.LastIndex} are out of order");
        Assert(log.Stable <= log.Handed && log.Handed <= log.LastIndex,
            $"{node.Id}: stable {log.Stable}, handed {log.Handed}, last {log.LastIndex} are out of order");
        Assert(log.BaseIndex <= log.Committed, $"{node.Id}: base {log.BaseIndex} beyond committed {log.Committed}");
        Assert(log.Applied < log.LastIndex ? log.BacklogBytes >= 0 : log.BacklogBytes == 0, $"{node.Id}: the backlog has {log.BacklogBytes} bytes");
        Assert(node.Term >= seen.Term, $"{node.Id}: term fell from {seen.Term} to {node.Term}");
        Assert(log.Committed >= seen.Commit, $"{node.Id}: commit fell from {seen.Commit} to {log.Committed}");
        Assert(log.Applied >= seen.Applied, $"{node.Id}: applied fell from {seen.Applied} to {log.Applied}");
        Assert(node.Term != seen.Term || seen.Vote == RaftConfig.None || node.Vote == seen.Vote,
            $"{node.Id}: vote changed from {seen.Vote} to {node.Vote} in term {node.Term}");
    }

    /// <summary>Checks log matching: entries with the same index and term are equal, and so are all entries before them.</summary>
    private void CheckLog(RaftCore node, Seen seen)
    {
        var log = node.Log;
        for (var index = log.LastIndex; index > log.BaseIndex; index--)
        {
            var entry = log[index];
            if (seen.Verified.TryGetValue(index, out var verified) && ReferenceEquals(verified, entry))
            {
                break;
            }

            seen.Verified[index] = entry;
            Assert(entry.Index == index, $"{node.Id}: entry {entry} sits at {index}");
            Assert(log.TryTerm(index - 1, out var prevTerm) && prevTerm <= entry.Term, $"{node.Id}: term falls before {entry}");
            if (_entries.TryAdd((index, entry.Term), (prevTerm, entry)))
            {
                continue;
            }

            var known = _entries[(index, entry.Term)];
            Assert(Same(known.Entry, entry), $"log matching: {node.Id} has {entry}, another node something else there");
            Assert(known.PrevTerm == prevTerm, $"log matching: before {entry}, {node.Id} has term {prevTerm}, another node {known.PrevTerm}");
        }
    }

    /// <summary>Checks state machine safety: a committed entry is the same on every node and never changes.</summary>
    private void CheckCommitted(RaftCore node, Seen seen)
    {
        var log = node.Log;
        for (var index = Math.Max(seen.Commit, log.BaseIndex) + 1; index <= log.Committed; index++)
        {
            var entry = log[index];
            if (index == Committed + 1)
            {
                _committed.Add((entry, node.Term));
            }

            Assert(index <= Committed, $"{node.Id}: committed {index}, but only {Committed} was ever seen committed");
            Assert(Same(Known(index).Entry, entry),
                $"state machine safety: {node.Id} committed {entry}, another node {Known(index).Entry}");
        }

        if (log.BaseIndex <= origin)
        {
            return;
        }

        Assert(log.BaseIndex <= Committed && Known(log.BaseIndex).Entry.Term == log.BaseTerm,
            $"{node.Id}: the snapshot {log.BaseTerm}/{log.BaseIndex} is not what was committed");
    }

    private void CheckRole(RaftCore node, Seen seen)
    {
        if (node.Role != seen.Role && node.Role is Role.Candidate or Role.PreCandidate && seen.Role == Role.Follower)
        {
            Assert(node.ConfState.IsVoter(node.Id), $"{node.Id} campaigns without a vote in {node.ConfState}");
        }

        if (node.Role != Role.Leader)
        {
            return;
        }

        if (!_leaders.TryAdd(node.Term, node.Id))
        {
            Assert(_leaders[node.Term] == node.Id, $"election safety: {_leaders[node.Term]} and {node.Id} lead term {node.Term}");
        }

        if (seen.Role == Role.Leader && seen.Term == node.Term)
        {
            Assert(seen.LastIndex <= node.Log.LastIndex, $"leader append-only: {node.Id}'s log fell from {seen.LastIndex} to {node.Log.LastIndex}");
            Assert(seen.LastIndex < node.Log.BaseIndex || node.Log.Matches(seen.LastIndex, seen.LastTerm),
                $"leader append-only: {node.Id} overwrote {seen.LastTerm}/{seen.LastIndex}");
            Assert(node.Log.Committed == seen.Commit || node.Log.Matches(node.Log.Committed, node.Term),
                $"commit rule: {node.Id}, leader of term {node.Term}, committed up to {node.Log.Committed}, an entry of an earlier term");
            return;
        }

        // Leader completeness: a new leader's log has every entry committed in an earlier term.
        for (var index = Committed; index > node.Log.BaseIndex; index--)
        {
            var (entry, inTerm) = Known(index);
            if (inTerm >= node.Term)
            {
                continue;
            }

            Assert(
                node.Log.Matches(index, entry.Term), $"leader completeness: {node.Id}, leader of term {node.Term}, lacks {entry} committed in term {inTerm}");
        }
    }

    private (Entry Entry, ulong InTerm) Known(ulong index) => _committed[(int)(index - origin) - 1];

    private static bool Same(Entry a, Entry b) => ReferenceEquals(a, b)
        || (a.Term == b.Term && a.Index == b.Index && a.Type == b.Type && a.Data.Span.SequenceEqual(b.Data.Span));

    private sealed class Seen
    {
        public Dictionary<ulong, Entry> Verified { get; } = [];

        public ulong Term { get; set; }

        public ulong Vote { get; set; }

        public Role Role { get; set; }

        public ulong Commit { get; set; }

        public ulong Applied { get; set; }

        public ulong LastIndex { get; set; }

        public ulong LastTerm { get; set; }

        public long Contradictions { get; set; }
    }
}
