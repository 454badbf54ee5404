using Kv.Actors.Model;

namespace Kv.Actors.Remoting;

/// <summary>Decides when to log that a member is unreachable: after a delay, and then at intervals. Thread-safe.</summary>
/// <remarks><code>
///  t=0 s   Failed(2) -> false             a member that starts at the same time will be up soon
///  t=5 s   Failed(2) -> true
///  t=6 s   Failed(2) -> false
///  t=35 s  Failed(2) -> true
///          Reached(2)                     forgets it
/// </code></remarks>
internal sealed class UnreachableMembers
{
    /// <summary>Time that a member must be unreachable before it is logged: etcd's interval of probes.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(5);

    /// <summary>Time between two log lines about a member.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan _restartTime = TimeSpan.FromMinutes(1);

    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, (MonotonicTime Since, MonotonicTime NextLog)> _absences = [];

    /// <summary>Records a failed attempt.</summary>
    /// <returns>Whether to log it.</returns>
    public bool Failed(NodeId member, MonotonicTime now)
    {
        lock (_gate)
        {
            if (!_absences.TryGetValue(member.Value, out var absence))
            {
                _absences[member.Value] = (now, now.Plus(Patience));
                return false;
            }

            if (now < absence.NextLog)
            {
                return false;
            }

            _absences[member.Value] = (absence.Since, now.Plus(Interval));
            return true;
        }
    }

    /// <summary>Whether a member has been unreachable for no longer than a restart may take.</summary>
    public bool MayBeRestarting(NodeId member, MonotonicTime now)
    {
        lock (_gate)
        {
            return !_absences.TryGetValue(member.Value, out var absence) || now.Since(absence.Since) < _restartTime;
        }
    }

    /// <summary>Records that a member was reached.</summary>
    public void Reached(NodeId member)
    {
        lock (_gate)
        {
            _absences.Remove(member.Value);
        }
    }
}
