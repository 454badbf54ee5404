using Kv.Actors.Model;

namespace Kv.Actors.Peers;

/// <summary>Tracks whether this member may have missed that another one has joined and served.</summary>
/// <remarks>
/// A member without data takes its id from a member list that shows the id as never having served. If that list is outdated, the id has acknowledged writes
/// that the member no longer has. A list is current while there is a leader. Without a leader it stays current if this process has not been paused since, and
/// all members that it lost contact with have closed their connections: in that case no majority can have made progress unnoticed.
/// </remarks>
/// <param name="settle">How long after a process pause Raft's known leader is not trusted. A longer gap between two checks counts as a pause.</param>
internal sealed class MemberListFreshness(TimeSpan settle)
{
    private readonly HashSet<ulong> _silent = [];
    private MonotonicTime? _checked, _resumed;
    private bool _hasLeader, _hadLeader;

    /// <summary>Records a periodic check.</summary>
    /// <param name="hasLeader">Whether this member has a leader and has applied what is committed.</param>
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

    /// <summary>Records that a member is heard from again, or was removed.</summary>
    public void Forget(NodeId member) => _silent.Remove(member.Value);

    /// <summary>Whether the member list may be outdated.</summary>
    /// <param name="hasLeader">As for <see cref="Check"/>.</param>
    public bool MayBeBehind(bool hasLeader, MonotonicTime now)
    {
        Check(hasLeader, now);
        return !_hasLeader && (!_hadLeader || _silent.Count > 0);
    }
}
