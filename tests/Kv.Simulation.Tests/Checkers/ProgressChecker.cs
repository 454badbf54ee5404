using Kv.Actors.State;

namespace Kv.Simulation.Checkers;

/// <summary>Checks that a connected cluster commits clients' writes, however slow its disks are.</summary>
internal sealed class ProgressChecker(SimWorld world)
{
    /// <summary>The start of this check's message.</summary>
    public const string Rule = "no progress";

    /// <summary>Enough disk operations for a start, an election and a write.</summary>
    private const int Operations = 60;

    private static readonly TimeSpan _recovery = TimeSpan.FromSeconds(90);

    private readonly ulong _lastIndex = world.Machines.Max(static machine => (machine.Process?.Raft ?? machine.LastRaft)?.Log.LastIndex ?? 0);
    private long? _revision;

    /// <summary>Runs the world until a member has applied a write that was in no log when this checker was created.</summary>
    /// <param name="delay">The time of a disk operation.</param>
    /// <param name="advance">Runs the world until a condition holds, at most for a given time.</param>
    /// <exception cref="ViolationException">No write was applied in time.</exception>
    public void AwaitWrite(TimeSpan delay, Func<Func<bool>, TimeSpan, bool> advance)
    {
        var limit = _recovery + (Operations * delay);
        if (!advance(HasWritten, limit))
        {
            throw new ViolationException($"{Rule}: a disk operation takes {delay}, all other faults have ended, and nothing was written for {limit}");
        }
    }

    private bool HasWritten()
    {
        foreach (var machine in world.Machines)
        {
            if (machine.Process?.Node?.PublishedState.Current is StoreRoot root && root.AppliedIndex >= _lastIndex)
            {
                _revision ??= root.Kv.CurrentRevision;
                if (root.Kv.CurrentRevision > _revision)
                {
                    return true;
                }
            }
        }

        return false;
    }
}
