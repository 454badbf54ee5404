using Kv.Actors.Model;

namespace Kv.Actors.Lease;

/// <summary>The stored state of one lease.</summary>
/// <param name="Id">The lease.</param>
/// <param name="TtlSeconds">The TTL granted.</param>
/// <param name="RemainingSeconds">The remaining TTL at the last checkpoint; 0 without one.</param>
public readonly record struct LeaseInfo(LeaseId Id, long TtlSeconds, long RemainingSeconds)
{
    /// <summary>The id of the tenant whose user has granted the lease; 0 for none.</summary>
    internal int Owner { get; init; }

    /// <summary>
    /// Whether it is older than a recovery from a replica. The replica may have missed changes of its keys, such as a lock that was taken or released. So a
    /// renewal revokes the lease, which tells its holder to start again. Without a renewal it expires as usual.
    /// </summary>
    internal bool IsInherited { get; init; }
}

/// <summary>Every lease at one moment. Immutable, readable from any thread.</summary>
public sealed class LeaseView
{
    private readonly CopyOnWriteLeases.Branch[] _root;

    internal LeaseView(CopyOnWriteLeases.Branch[] root, int count)
    {
        _root = root;
        Count = count;
    }

    /// <summary>No leases.</summary>
    public static LeaseView Empty { get; } = new([], 0);

    /// <summary>Number of leases.</summary>
    public int Count { get; }

    /// <summary>Copies the leases in ascending order of id, the order of a checkpoint file and of a hash. O(n log n).</summary>
    public LeaseInfo[] InOrder()
    {
        var leases = new LeaseInfo[Count];
        for (var slot = 0; slot < leases.Length; slot++)
        {
            leases[slot] = _root[slot / (CopyOnWriteLeases.PageSize * CopyOnWriteLeases.BranchSize)]
                .Pages[slot / CopyOnWriteLeases.PageSize % CopyOnWriteLeases.BranchSize]!.Leases[slot % CopyOnWriteLeases.PageSize];
        }

        Array.Sort(leases, static (left, right) => left.Id.Value.CompareTo(right.Id.Value));
        return leases;
    }
}
