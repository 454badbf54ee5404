using Akka.Actor;
using Akka.Cluster;

namespace Kv.Actors.Node;

/// <summary>A node of the Akka cluster.</summary>
/// <param name="State">Its Akka member status in lower case, or <c>unreachable</c>.</param>
public sealed record AkkaNode(string Address, string State, IReadOnlyList<string> Roles);

/// <summary>The shards of one type that a node runs.</summary>
/// <param name="Type">Name of the type.</param>
/// <param name="Shards">Number of its shards here.</param>
/// <param name="Entities">Number of entities in them.</param>
public sealed record AkkaShards(string Type, int Shards, int Entities);

/// <summary>The Akka cluster as a member's actor system sees it, with the singletons and shards of that system.</summary>
/// <remarks>
/// Extensions bring their own Cluster.Tools and Cluster.Sharding, so singletons and shards are recognised by their actor paths:
/// <code>
///  /user/…/NAME                                  a ClusterSingletonManager, which has a child with a name where the singleton runs
///  /system/sharding/TYPE/SHARD/ENTITY            a region, beside /system/sharding/TYPECoordinator
/// </code></remarks>
/// <param name="Address">This node's address.</param>
/// <param name="Nodes">All nodes.</param>
/// <param name="Singletons">Paths below <c>/user</c> of the singletons that run here, and classes of extensions that run on the leader.</param>
/// <param name="Shards">The shards that run here.</param>
public sealed record AkkaClusterReport(string Address, IReadOnlyList<AkkaNode> Nodes, IReadOnlyList<string> Singletons, IReadOnlyList<AkkaShards> Shards)
{
    private const string Manager = "ClusterSingletonManager", Coordinator = "Coordinator", Store = "RememberEntitiesStore";

    /// <summary>Limits of the search for singletons among an application's actors.</summary>
    private const int MaxDepth = 4, MaxActors = 10_000;

    /// <summary>Describes a node of an Akka cluster.</summary>
    internal static AkkaClusterReport Of(ActorSystem system)
    {
        var (cluster, actors) = (Cluster.Get(system), (ExtendedActorSystem)system);
        var (state, singletons, left) = (cluster.State, new List<string>(), MaxActors);
        FindSingletons(actors.Guardian, MaxDepth);
        return new AkkaClusterReport(
            cluster.SelfAddress.ToString(),
            [.. state.Members.Select(member => new AkkaNode(
                member.Address.ToString(), state.Unreachable.Contains(member) ? "unreachable" : member.Status.ToString().ToLowerInvariant(),
                [.. member.Roles.Order(StringComparer.Ordinal)]))],
            singletons,
            FindShards(actors.SystemGuardian));

        void FindSingletons(IActorRef parent, int depth)
        {
            foreach (var child in ChildrenOf(parent))
            {
                if (--left < 0)
                {
                    return;
                }

                if (child is ActorRefWithCell { Underlying.Props.Type.Name: Manager })
                {
                    singletons.AddRange(
                        ChildrenOf(child).Where(static actor => !actor.Path.Name.StartsWith('$')).Select(_ => string.Join('/', child.Path.Elements.Skip(1))));
                }
                else if (depth > 1)
                {
                    FindSingletons(child, depth - 1);
                }
            }
        }
    }

    private static AkkaShards[] FindShards(IActorRef guardian)
    {
        var regions = ChildrenOf(guardian).Where(static child => child.Path.Name == "sharding")
            .SelectMany(ChildrenOf).ToDictionary(static child => child.Path.Name);
        return [.. regions.Where(region => regions.ContainsKey(region.Key + Coordinator)).Select(static region =>
        {
            var shards = ChildrenOf(region.Value).Where(static child => child.Path.Name != Store).ToList();
            return new AkkaShards(
                Uri.UnescapeDataString(region.Key), shards.Count,
                shards.Sum(static shard => ChildrenOf(shard).Count(static child => child.Path.Name != Store)));
        }).OrderBy(static shards => shards.Type, StringComparer.Ordinal)];
    }

    private static IEnumerable<IActorRef> ChildrenOf(IActorRef actor) => actor is ActorRefWithCell cell ? cell.Children : [];
}
