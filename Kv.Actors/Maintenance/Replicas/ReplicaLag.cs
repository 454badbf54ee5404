using Kv.Actors.Model;

namespace Kv.Actors.Replicas;

/// <summary>Measures the age of a replica's data: the replica has every write that was acknowledged longer ago. Thread-safe.</summary>
/// <remarks>
/// A read index covers all writes that were acknowledged before it was requested. So the measure needs no other member's clock, and does not grow in an idle
/// cluster.
/// <code>
///  t=10  asks, and gets 50    applied 50    complete as of 10
///  t=11  asks, and gets 90    applied 70    complete as of 10
///  t=12  asks in vain         applied 90    complete as of 11: at t=20 the lag is 9
/// </code></remarks>
internal sealed class ReplicaLag
{
    /// <summary>Further answers are dropped while so many are unapplied. That only overstates the lag.</summary>
    private const int MaxPending = 10_000;

    private readonly Lock _gate = new();
    private readonly Queue<Point> _pending = new();
    private Point? _reached;

    /// <summary>Adds the leader's answer, or the point that an earlier run has saved. Points come in the order of their times.</summary>
    public void Add(Point point)
    {
        lock (_gate)
        {
            if (_pending.Count < MaxPending)
            {
                _pending.Enqueue(point);
            }
        }
    }

    /// <summary>Returns the newest point that a state has reached; null if there is none.</summary>
    public Point? Reached(ulong appliedIndex)
    {
        lock (_gate)
        {
            while (_pending.TryPeek(out var oldest) && oldest.Index <= appliedIndex)
            {
                _reached = _pending.Dequeue();
            }

            return _reached;
        }
    }

    /// <summary>A state with the entry at <paramref name="Index"/> has all writes that were acknowledged before <paramref name="Time"/>.</summary>
    public readonly record struct Point(ulong Index, MonotonicTime Time);
}
