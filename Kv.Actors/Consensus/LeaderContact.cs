using Kv.Actors.Model;

namespace Kv.Actors.Replication;

/// <summary>The time of the last contact with a leader whose commit index this member has applied. Thread-safe.</summary>
/// <remarks>
/// A member that hears from the leader but does not apply its entries has old data, so a contact counts only when they are applied.
/// <code>
///  t=10  hears commit 50    applied 50    contact at 10
///  t=11  hears commit 90    applied 70    contact at 10
///  t=12  hears commit 95    applied 80    contact at 10; it is dropped, because the one before still waits
///  t=13  hears nothing      applied 95    contact at 11
/// </code></remarks>
internal sealed class LeaderContact
{
    private readonly Lock _gate = new();
    private (ulong Commit, MonotonicTime? Time) _newest;
    private MonotonicTime? _before;

    /// <summary>Records that a leader had a commit index at a time.</summary>
    public void Heard(ulong commit, MonotonicTime time, ulong appliedIndex)
    {
        lock (_gate)
        {
            if (_newest.Commit <= appliedIndex)
            {
                _before = _newest.Time;
                _newest = (commit, time);
            }
        }
    }

    /// <summary>Returns the time of the last contact that a state has caught up with; null if there is none.</summary>
    public MonotonicTime? Reached(ulong appliedIndex)
    {
        lock (_gate)
        {
            return _newest.Commit <= appliedIndex ? _newest.Time : _before;
        }
    }
}
