namespace Kv.Actors.Membership;

/// <summary>The pods of a StatefulSet that have told the first one that they have no data. It founds a cluster only when all have: a silent one may hold the only copy of an existing cluster.</summary>
/// <param name="self">Name of the first pod.</param>
/// <param name="founders">Names of the members that a new cluster begins with.</param>
internal sealed class PodRollCall(string self, IReadOnlyCollection<string> founders)
{
    private readonly HashSet<string> _empty = new(StringComparer.Ordinal) { self };

    /// <summary>Notes a pod that asks for the member list.</summary>
    /// <param name="name">Its name; empty from one that has data.</param>
    /// <param name="rejoins">Whether it asks to be taken in. Other pods than the founders always do; a founder does only if it knows that the cluster exists.</param>
    public void Note(string name, bool rejoins)
    {
        if (!rejoins || !founders.Contains(name))
        {
            _empty.Add(name);
        }
    }

    /// <summary>Returns the wanted pods that have not said so.</summary>
    public IReadOnlyList<string> Silent(WantedMembers wanted) => [.. wanted.Names().Where(name => !_empty.Contains(name))];
}
