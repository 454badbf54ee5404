using Kv.Actors.Model;

namespace Kv.Actors.Peers;

/// <summary>Finds the members that stay away for longer than a start or a restart takes.</summary>
internal sealed class AbsentMembers
{
    private static readonly TimeSpan _restartTime = TimeSpan.FromMinutes(1);

    private readonly Dictionary<NodeId, MonotonicTime> _deadlines = [];

    /// <summary>Notes that a member is not connected. Returns true once in each absence, when it has lasted a minute.</summary>
    public bool IsOverdue(NodeId member, MonotonicTime now)
    {
        _deadlines.TryAdd(member, now.Plus(_restartTime));
        if (now < _deadlines[member])
        {
            return false;
        }

        _deadlines[member] = MonotonicTime.Never;
        return true;
    }

    /// <summary>Ends the absence of a member that is connected or removed.</summary>
    public void Forget(NodeId member) => _deadlines.Remove(member);
}
