using Kv.Actors.Model;

namespace Kv.Actors.Peers;

/// <summary>Decides whether this process must exit because its member also runs elsewhere, and other members accept that process instead.</summary>
/// <remarks>
/// The newer process exits as soon as one member has refused it for long enough: it was started from a copy. The older process exits only if most other members
/// refuse it, which means that the newer one replaced it while it was partitioned. Each waits first, because the other may be about to exit, as in an upgrade
/// that starts the new process before it stops the old one.
/// </remarks>
internal sealed class RefusedProcess(ulong incarnation)
{
    /// <summary>The time to wait for the other process to exit.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    /// <summary>A member that refuses this process is asked again every second.</summary>
    private static readonly TimeSpan _lapse = TimeSpan.FromSeconds(4);

    private readonly Dictionary<ulong, Refusal> _refusals = [];

    /// <summary>Records that a member refuses this process.</summary>
    /// <returns>Whether it is the first to do so.</returns>
    public bool Refused(NodeId by, RunningMember instead, MonotonicTime now)
    {
        Lapse(now);
        var isFirst = _refusals.Count == 0;
        _refusals[by.Value] = new Refusal(instead, _refusals.TryGetValue(by.Value, out var before) ? before.Since : now, now);
        return isFirst;
    }

    /// <summary>Records that a member has answered this process, and so does not refuse it any more.</summary>
    public void Heard(NodeId by) => _refusals.Remove(by.Value);

    /// <summary>Returns the process that replaces this one; null as long as this one may continue.</summary>
    /// <param name="others">Number of other members.</param>
    public RunningMember? Instead(int others, MonotonicTime now)
    {
        Lapse(now);

        // Only the time up to the last refusal counts. The member may have accepted this process since, while the network holds back its answers.
        var lasting = _refusals.Values.Where(static refusal => refusal.Last.Since(refusal.Since) >= Patience).ToList();
        return lasting.Find(refusal => refusal.Instead.Incarnation < incarnation)?.Instead ?? (lasting.Count * 2 > others ? lasting[0].Instead : null);
    }

    private void Lapse(MonotonicTime now)
    {
        foreach (var (by, refusal) in _refusals)
        {
            if (now.Since(refusal.Last) > _lapse)
            {
                _refusals.Remove(by);
            }
        }
    }

    private sealed record Refusal(RunningMember Instead, MonotonicTime Since, MonotonicTime Last);
}
