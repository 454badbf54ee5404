using System.Net;
using Kv.Gateway.Consul.Catalog;

namespace Kv.Gateway.Consul.Health;

/// <summary>Says which member looks after a node or service: calls its checks, and tells Kv.Client's discovery. All members compute the same from the same state.</summary>
/// <remarks>
/// Each member has a number for each record, and the highest one wins (rendezvous hashing): when a member starts or stops, only its own share moves.
/// What has a check of <c>localhost</c> belongs to the member at which it was registered, as long as that runs: there it is meant.
/// </remarks>
/// <param name="members">The members that run, in any order.</param>
internal sealed class CheckOwners(IReadOnlyCollection<string> members)
{
    /// <summary>Finds the members that run.</summary>
    public static CheckOwners Of(ServiceCatalog catalog) => new([.. catalog.Nodes().Where(static node => node.IsRunningMember).Select(static node => node.Node)]);

    /// <summary>The member that looks after a record; null if none runs.</summary>
    public string? OwnerOf(CheckedEntry entry)
    {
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

    /// <summary>Whether both have the same members.</summary>
    public bool IsSame(CheckOwners other) => other.Members.ToHashSet().SetEquals(members);

    private IReadOnlyCollection<string> Members => members;

    private static bool IsLocal(CheckDefinition check)
    {
        var isRead = PlainAddress.TryRead(check.Target!, out var target);
        return isRead && (target.Host == "localhost" || (IPAddress.TryParse(target.Host, out var address) && IPAddress.IsLoopback(address)));
    }

    /// <summary>FNV-1a over both texts, and a last mix, as its upper bits hardly depend on the last letters.</summary>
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
