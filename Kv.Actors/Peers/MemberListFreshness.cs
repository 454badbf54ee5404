using Kv.Actors.Model;

namespace Kv.Actors.Peers;

/// <summary>Tracks whether this member may have missed that another one has joined and served.</summary>
/// <remarks>
/// A member without data takes its id from a member list that says it has never served. If that list is outdated, the id has acknowledged writes which the member
/// no longer has. A list is current while there is a leader. It stays so without one if this process has run without a pause since, and the members that it has
/// lost have closed their connections: then no majority can have been at work unseen.
/// </remarks>
/// <param name="settle">Time after a pause in which the leader that Raft remembers proves nothing. A longer gap between two checks is a pause.</param>
internal sealed class MemberListFreshness(TimeSpan settle)
{
    private readonly HashSet<ulong> _silent = [];
    private MonotonicTime? _checked, _resumed;
    private bool _hasLeader, _hadLeader;

    /// <summary>Records a periodic check.</summary>
    /// <param name="hasLeader">Whether this member has a leader and has applied what is committed.</param>
    /// <param name="now">The time.</param>
    public void Check(bool hasLeader, MonotonicTime now)
    {
        if (_checked is { } last && now.Since(last) > settle)
        {
            (_resumed, _hadLeader) = (now, false);
        }

        _checked = now;
        _hasLeader = hasLeader && (_resumed is not { } resumed || now.Since(resumed) > settle);
        _hadLeader |= _hasLeader;
    }

    /// <summary>Records that a member has fallen silent with its connections open: it may still run behind a partition.</summary>
    public void Silent(NodeId member) => _silent.Add(member.Value);

    /// <summary>Records that a member is heard again, or was removed.</summary>
    public void Forget(NodeId member) => _silent.Remove(member.Value);

    /// <summary>Whether the member list may be outdated.</summary>
    /// <param name="hasLeader">As for <see cref="Check"/>.</param>
    /// <param name="now">The time.</param>
    public bool MayBeBehind(bool hasLeader, MonotonicTime now)
    {
        Check(hasLeader, now);
        return !_hasLeader && (!_hadLeader || _silent.Count > 0);
    }
}
