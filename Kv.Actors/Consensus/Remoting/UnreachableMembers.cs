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

    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, MonotonicTime> _next = [];

    /// <summary>Records a failed attempt.</summary>
    /// <returns>Whether to log it.</returns>
    public bool Failed(NodeId member, MonotonicTime now)
    {
        lock (_gate)
        {
            if (!_next.TryGetValue(member.Value, out var next))
            {
                _next[member.Value] = now.Plus(Patience);
                return false;
            }

            if (now < next)
            {
                return false;
            }

            _next[member.Value] = now.Plus(Interval);
            return true;
        }
    }

    /// <summary>Records that a member was reached.</summary>
    public void Reached(NodeId member)
    {
        lock (_gate)
        {
            _next.Remove(member.Value);
        }
    }
}
