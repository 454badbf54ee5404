using System.Collections.Immutable;

namespace Kv.Simulation.ZooKeeper;

/// <summary>The fields of a Stat that depend on neither clocks nor ACLs.</summary>
/// <param name="Owner">The session of an ephemeral node; otherwise 0.</param>
internal readonly record struct NodeStat(long Czxid, long Mzxid, long Pzxid, int Version, int Cversion, int NumChildren, int DataLength, long Owner)
{
    public override string ToString() =>
        $"(czxid {Czxid} mzxid {Mzxid} pzxid {Pzxid} version {Version} cversion {Cversion} children {NumChildren} bytes {DataLength} owner {Owner:x})";
}

/// <summary>A node. Its data is ASCII.</summary>
internal readonly record struct NodeState(string Data, NodeStat Stat);

/// <summary>All nodes by path, and the ids of the open sessions.</summary>
internal sealed record TreeState(ImmutableSortedDictionary<string, NodeState> Nodes, ImmutableSortedSet<long> Sessions)
{
    /// <summary>Only the root.</summary>
    public static TreeState Empty { get; } =
        new(ImmutableSortedDictionary.Create<string, NodeState>(StringComparer.Ordinal).Add("/", new NodeState("", default)), []);

    public static string ParentOf(string path) => path[..Math.Max(1, path.LastIndexOf('/'))];

    public IEnumerable<string> ChildrenOf(string path) =>
        Nodes.Keys.Where(other => other != "/" && ParentOf(other) == path).Select(static child => child[(child.LastIndexOf('/') + 1)..]);

    public bool IsSameAs(TreeState other) => Nodes.SequenceEqual(other.Nodes) && Sessions.SetEquals(other.Sessions);

    /// <summary>Describes how this state differs from an earlier one.</summary>
    public string ChangesSince(TreeState before) => string.Join(", ", (string[])
    [
        .. Nodes.Except(before.Nodes).Select(static node => $"{node.Key} = {node.Value.Data} {node.Value.Stat}"),
        .. before.Nodes.Keys.Except(Nodes.Keys).Select(static path => $"{path} is deleted"),
        .. Sessions.Except(before.Sessions).Select(static session => $"session {session:x} opens"),
        .. before.Sessions.Except(Sessions).Select(static session => $"session {session:x} ends"),
    ]);

    /// <summary>Describes an orphan, a wrong number of children or an ephemeral node without a session; null if there is none.</summary>
    public string? FindInconsistency()
    {
        var children = Nodes.Keys.Where(static path => path != "/").CountBy(ParentOf).ToDictionary();
        foreach (var (path, (_, stat)) in Nodes)
        {
            var problem = !Nodes.ContainsKey(ParentOf(path)) ? "has no parent"
                : stat.NumChildren != children.GetValueOrDefault(path) ? $"has {children.GetValueOrDefault(path)} children"
                : stat.Owner != 0 && !Sessions.Contains(stat.Owner) ? "is ephemeral, and its session has ended"
                : null;
            if (problem is not null)
            {
                return $"{path} {stat} {problem}";
            }
        }

        return null;
    }
}
