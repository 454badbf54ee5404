namespace Kv.Actors.Membership;

/// <summary>
/// Tracks which pods of a StatefulSet have told the first pod that they have no data. The first pod bootstraps a cluster only when all have, because a silent
/// pod may hold the only copy of an existing cluster.
/// </summary>
/// <param name="self">Name of the first pod.</param>
/// <param name="initialMembers">The names of the initial members.</param>
internal sealed class PodRollCall(string self, IReadOnlyCollection<string> initialMembers)
{
    private readonly HashSet<string> _empty = new(StringComparer.Ordinal) { self };

    /// <summary>Records a pod that requests the member list.</summary>
    /// <param name="name">The pod's name; empty if the pod has data.</param>
    /// <param name="rejoins">Whether the pod asks to be admitted. Pods that are not initial members always ask. An initial member asks only if it knows that
    /// the cluster exists, so it is then not counted as empty.</param>
    public void Note(string name, bool rejoins)
    {
        if (!rejoins || !initialMembers.Contains(name))
        {
            _empty.Add(name);
        }
    }

    /// <summary>Returns the expected pods that have not yet reported that they have no data.</summary>
    public IReadOnlyList<string> Silent(WantedMembers wanted) => [.. wanted.Names().Where(name => !_empty.Contains(name))];
}
