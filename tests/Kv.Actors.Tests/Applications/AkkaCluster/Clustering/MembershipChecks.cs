using Kv.Actors.Clustering;

namespace Kv.Actors.Tests.Clustering;

/// <summary>The invariants of a <see cref="SimulatedCluster"/>. A violation throws <see cref="InvalidOperationException"/>.</summary>
internal sealed class MembershipChecks(SimulatedCluster cluster)
{
    /// <summary>The part of an outage or a pause that may count as silence: an answer that arrives during it, and the gap after it.</summary>
    private const int MiscountedPerInterruption = 2_250;

    private readonly HashSet<(int Uid, int Attempt, bool MayRegisterAgain)> _evicted = [];
    private readonly Dictionary<(long Modified, int Observer), long> _silences = [];
    private readonly HashSet<int> _observing = [];
    private long _lastBroken = long.MinValue / 2;

    /// <summary>Number of evictions of nodes whose process still existed.</summary>
    public int LiveEvictions { get; private set; }

    /// <summary>Whether evictions are final. A restore undoes them.</summary>
    public bool AreEvictionsFinal { get; set; } = true;

    /// <summary>Checks which nodes handle messages. A process that continues after a pause runs its actors before it notices anything.</summary>
    public void CheckFences()
    {
        if (cluster.Singletons.Count > 1)
        {
            throw Broken("two singletons");
        }

        foreach (var node in AreEvictionsFinal ? cluster.Nodes.Where(static node => node.HandlesMessages) : [])
        {
            var attempt = cluster.Store.Current[node.Address] is { } key && key.Uid == node.Self ? key.Attempt : (int?)null;
            var evictions = _evicted.Where(evicted => evicted.Uid == node.Self);
            if (evictions.Any(evicted => attempt is null || (evicted.Attempt == attempt && !evicted.MayRegisterAgain)))
            {
                throw Broken($"{node.Index} handles messages after its eviction");
            }
        }
    }

    /// <summary>Accounts for one step of time.</summary>
    public void Pass()
    {
        var members = cluster.Nodes.Where(static node => node is { IsMember: true, HandlesMessages: true }).ToList();
        if (members.Any(one => members.Any(other => cluster.IsCut(one.Index, other.Index) || !one.Known.Contains(other.Self))))
        {
            _lastBroken = cluster.Now;
        }

        foreach (var observer in cluster.Nodes)
        {
            var observes = observer.Runs && cluster.Store.HasLeader;
            var counted = observes ? SimulatedCluster.Step : _observing.Remove(observer.Index) ? MiscountedPerInterruption : 0;
            if (observes)
            {
                _observing.Add(observer.Index);
            }

            foreach (var node in cluster.Store.Current.Nodes.Where(static node => node.IsSilent))
            {
                _silences[(node.Modified, observer.Index)] = _silences.GetValueOrDefault((node.Modified, observer.Index)) + counted;
            }
        }
    }

    /// <summary>Checks the cause of an eviction: the lease has ended, and the process is gone or has been silent for its grace period.</summary>
    public void Evicted(ClusterNode node, SimulatedNode by)
    {
        if (node.Uid == by.Self)
        {
            return;                                            // an attempt to join that the node itself has given up
        }

        // A node that never learned of its registration repeats it. It has not joined, so nothing depends on the first one.
        var process = cluster.Nodes.FirstOrDefault(each => each.IsAlive && each.Self == node.Uid);
        _evicted.Add((node.Uid, node.Attempt, MayRegisterAgain: process is { IsFenced: false, IsMember: false }));
        if (process is null)
        {
            return;
        }

        LiveEvictions++;
        var silence = _silences.GetValueOrDefault((node.Modified, by.Index));
        if (!node.IsSilent || (!node.IsEvicted && silence + SimulatedCluster.Step < node.Timeouts!.Value.DownAfter.TotalMilliseconds))
        {
            throw Broken($"{node.Address} is evicted without cause, after {silence} ms of silence");
        }
    }

    /// <summary>Checks that a node is asked to leave only if two running nodes could not reach each other lately.</summary>
    public void AskedToLeave(ClusterNode node)
    {
        cluster.Note($"{node.Address} is asked to leave");
        if (cluster.Now - _lastBroken > 15_000)
        {
            throw Broken($"{node.Address} is evicted without cause: no connection is broken");
        }
    }

    private InvalidOperationException Broken(string rule) => new($"{rule}:\n{cluster.Trace}");
}
