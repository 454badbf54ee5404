using Kv.Actors.Raft;

namespace Kv.Simulation.Checkers;

/// <summary>Checks that a member remembers after any restart what it has told others: votes, terms, and acknowledged entries.</summary>
/// <remarks>
/// Others have acted on these promises, so forgetting them is an error even without visible harm. The promise of an entry ends when a later leader
/// replaces the entry; after that either log may come back. A member whose disk had an accident may restart without its promises, but they still bind
/// it: it may have voted for another candidate, and a committed entry that it had on disk may depend on its vote.
/// </remarks>
/// <param name="isCommitted">Whether the entry of an index and a term was committed.</param>
internal sealed class DurabilityChecker(Func<ulong, ulong, bool> isCommitted)
{
    private readonly Dictionary<ulong, Promise> _promises = [];
    private readonly Dictionary<ulong, Promise> _lost = [];
    private readonly Dictionary<(ulong Term, ulong Candidate), (ulong Term, ulong Index)> _candidates = [];

    /// <summary>Records a vote request. The candidate's log position matters to every voter, even where earlier votes are not enforced.</summary>
    public void Asked(RaftMessage message)
    {
        if (message is RaftMessage.VoteRequest { Pre: false } request)
        {
            _candidates[(message.Term, message.From)] = (request.LastTerm, request.LastIndex);
        }
    }

    /// <summary>Records a message that a member sends.</summary>
    public void Sent(RaftMessage message, RaftCore sender)
    {
        switch (message)
        {
            case RaftMessage.VoteReply { Pre: false, Granted: true }:
                CheckVote(message.From, message.Term, message.To);
                Of(message.From).Voted(message.Term, message.To);
                break;
            case RaftMessage.VoteRequest { Pre: false }:
                Of(message.From).Voted(message.Term, message.From);
                break;
            case RaftMessage.AppendAccepted accepted when message.Term == sender.Term && sender.Log.TryTerm(accepted.Index, out var term):
                Of(message.From).Voted(message.Term, RaftConfig.None);
                Of(message.From).Holds(accepted.Index, term);
                break;
            default:
                break;
        }
    }

    /// <summary>Checks a member after a turn. A leader counts itself as having an entry on disk without sending a message.</summary>
    public void Look(RaftCore core)
    {
        var promise = Of(core.Id);
        if (promise.Index > 0 && promise.Index >= core.Log.BaseIndex && !core.Log.Matches(promise.Index, promise.EntryTerm))
        {
            promise.Holds(0, 0);
        }

        if (core.Role == Role.Leader && core.Log.Stable > promise.Index && core.Log.TryTerm(core.Log.Stable, out var term))
        {
            promise.Holds(core.Log.Stable, term);
        }
    }

    /// <summary>Checks a member that has replayed its log.</summary>
    /// <exception cref="ViolationException">It has forgotten something.</exception>
    public void Restarted(RaftCore core)
    {
        var promise = Of(core.Id);
        if (core.Term < promise.Term)
        {
            throw new ViolationException($"forgotten term: {core.Id} restarted in term {core.Term}, but had sent messages in term {promise.Term}");
        }

        if (core.Term == promise.Term && promise.Vote != RaftConfig.None && core.Vote != promise.Vote)
        {
            throw new ViolationException($"forgotten vote: {core.Id} restarted with vote {core.Vote} in term {core.Term}, but had voted for {promise.Vote}");
        }

        if (promise.Index >= core.Log.BaseIndex && promise.Index > 0 && !core.Log.Matches(promise.Index, promise.EntryTerm))
        {
            throw new ViolationException(
                $"forgotten entry: {core.Id} restarted with a log up to {core.Log.LastTerm}/{core.Log.LastIndex}, "
                    + $"but had acknowledged {promise.EntryTerm}/{promise.Index}");
        }
    }

    /// <summary>Records that a member's disk lost data in an accident, and with it the member's promises.</summary>
    public void Lost(ulong id)
    {
        if (_promises.Remove(id, out var promise) && (!_lost.TryGetValue(id, out var before) || promise.Term >= before.Term))
        {
            _lost[id] = promise;
        }
    }

    /// <summary>Whether a member with lost data has not yet passed the terms in which it has forgotten its vote.</summary>
    public bool MayVoteTwice(RaftCore core) =>
        _lost.TryGetValue(core.Id, out var promise) && (core.Term < promise.Term || (core.Term == promise.Term && core.Vote == RaftConfig.None));

    /// <summary>Records that a member with lost data has received all committed entries, so its votes are reliable again.</summary>
    public void HasCaughtUp(ulong id) => _lost.Remove(id);

    /// <summary>Resets all promises, after a majority lost them.</summary>
    public void Clear()
    {
        _promises.Clear();
        _lost.Clear();
        _candidates.Clear();
    }

    /// <summary>Records that a member's lost data is there again, to the last vote.</summary>
    public void IsAsItWas(ulong id)
    {
        if (_lost.Remove(id, out var promise))
        {
            _promises[id] = promise;
        }
    }

    /// <summary>A member that has forgotten its promises must still vote consistently with them.</summary>
    private void CheckVote(ulong voter, ulong term, ulong candidate)
    {
        if (!_lost.TryGetValue(voter, out var promise))
        {
            return;
        }

        // Its own earlier campaign may have reached no other member.
        var isKnown = promise.Vote != voter;
        if (isKnown && (term < promise.Term || (term == promise.Term && promise.Vote != RaftConfig.None && promise.Vote != candidate)))
        {
            throw new ViolationException(
                $"vote against a promise: {voter}, whose disk lost data, votes for {candidate} in term {term}, "
                    + $"but had supported {promise.Vote} in term {promise.Term}");
        }

        if (promise.Index > 0 && isCommitted(promise.Index, promise.EntryTerm)
            && _candidates.GetValueOrDefault((term, candidate)).CompareTo((promise.EntryTerm, promise.Index)) < 0)
        {
            throw new ViolationException(
                $"vote against a promise: {voter}, whose disk lost data, votes for {candidate} in term {term}, "
                    + $"which lacks {promise.EntryTerm}/{promise.Index}: that entry is committed, and {voter} had acknowledged it");
        }
    }

    private Promise Of(ulong id)
    {
        if (!_promises.TryGetValue(id, out var promise))
        {
            _promises.Add(id, promise = new Promise());
        }

        return promise;
    }

    private sealed class Promise
    {
        /// <summary>The highest term in which it has sent a message.</summary>
        public ulong Term { get; private set; }

        /// <summary>The member that it voted for in that term.</summary>
        public ulong Vote { get; private set; }

        /// <summary>The highest entry that it said it has on disk; 0 for none.</summary>
        public ulong Index { get; private set; }

        /// <summary>That entry's term.</summary>
        public ulong EntryTerm { get; private set; }

        public void Voted(ulong term, ulong vote)
        {
            if (term < Term || (term == Term && vote == RaftConfig.None))
            {
                return;
            }

            (Term, Vote) = (term, vote);
        }

        public void Holds(ulong index, ulong term)
        {
            if (index != 0 && index < Index)
            {
                return;
            }

            (Index, EntryTerm) = (index, term);
        }
    }
}
