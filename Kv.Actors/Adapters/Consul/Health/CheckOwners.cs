using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Membership;

namespace Kv.Actors.Adapters.Consul.Health;

/// <summary>Assigns each node and instance to the member that runs its health checks. All members compute the same owner from the same state.</summary>
/// <remarks>
/// The assignment uses rendezvous hashing, so only a member's own share moves when it starts or stops. A record with a check of <c>localhost</c>
/// belongs to the member at which it was registered while that member runs, because <c>localhost</c> means its machine. A replica may be in another
/// network, so it runs the checks of the records that were registered at it, and no others.
/// </remarks>
/// <param name="members">The names of the running members, in any order.</param>
internal sealed class CheckOwners(IReadOnlyCollection<string> members)
{
    /// <summary>The names of the running replicas, which are not among the other members.</summary>
    public IReadOnlyCollection<string> Replicas { get; init; } = [];

    /// <summary>Creates the assignment for the members that are running according to the catalog.</summary>
    /// <param name="isFull">Whether the store is full, so that no member can register again. If then none seems to run, all count as running.</param>
    public static CheckOwners Of(ServiceCatalog catalog, MemberSet cluster, bool isFull = false)
    {
        var nodes = catalog.Members();
        var running = nodes.Where(static node => node.IsRunningMember).Select(static node => node.Node).ToList();
        if (isFull && !cluster.WithoutReplicas.Any(member => running.Contains(member.Name)))
        {
            running = [.. nodes.Select(static node => node.Node).Intersect(cluster.All.Select(static member => member.Name))];
        }

        var replicas = running.Intersect(cluster.Replicas.Select(static replica => replica.Name)).ToList();
        return new CheckOwners([.. running.Except(replicas)]) { Replicas = replicas };
    }

    /// <summary>Returns the member that owns a record, or null if no member is running.</summary>
    public string? OwnerOf(CheckedEntry entry)
    {
        if (Replicas.Contains(entry.Node))
        {
            return entry.Node;
        }

        if (members.Contains(entry.Node) && entry.Checks.Any(static check => check.Definition.IsCalled && IsLocal(check.Definition)))
        {
            return entry.Node;
        }

        var (owner, highest) = ((string?)null, 0UL);
        foreach (var member in members)
        {
            var number = Number(member, entry.Key);
            if (owner is null || number > highest || (number == highest && string.CompareOrdinal(member, owner) < 0))
            {
                (owner, highest) = (member, number);
            }
        }

        return owner;
    }

    /// <summary>Whether both assignments have the same members.</summary>
    public bool IsSame(CheckOwners other) => other.Members.ToHashSet().SetEquals(members) && other.Replicas.ToHashSet().SetEquals(Replicas);

    private IReadOnlyCollection<string> Members => members;

    private static bool IsLocal(CheckDefinition check) => PlainAddress.TryRead(check.Target!, out var target) && Machines.IsLoopback(target.Host);

    /// <summary>FNV-1a over both strings, with a final mix because its upper bits barely depend on the last characters.</summary>
    private static ulong Number(string member, string key)
    {
        var hash = 14695981039346656037UL;
        foreach (var letter in member)
        {
            hash = (hash ^ letter) * 1099511628211UL;
        }

        foreach (var letter in key)
        {
            hash = (hash ^ letter) * 1099511628211UL;
        }

        hash = (hash ^ (hash >> 33)) * 0xff51afd7ed558ccdUL;
        return hash ^ (hash >> 33);
    }
}
