using Kv.Actors.Model;

namespace Kv.Actors.Admission;

/// <summary>Keeps the <see cref="LeaseCounts"/>. Not thread-safe.</summary>
/// <remarks>A lease has no client in the log, so this member remembers the clients of those that it grants from the reserve.</remarks>
/// <param name="exists">Whether a lease is in the store.</param>
internal sealed class LeaseGrants(Func<LeaseId, bool> exists)
{
    /// <summary>The number of remembered leases that each request checks, so that a refusal takes constant time.</summary>
    private const int ChecksPerRequest = 32;

    private readonly Queue<(string Client, LeaseId Lease)> _granted = new();
    private readonly Dictionary<string, int> _fromReserve = [];
    private readonly Dictionary<int, int> _pendingByTenant = [];

    public int Pending { get; private set; }

    /// <param name="client">Null if the lease would not come from the reserve.</param>
    public LeaseCounts CountsOf(int tenant, string? client)
    {
        ForgetEnded();
        return new LeaseCounts(Pending, _pendingByTenant.GetValueOrDefault(tenant), client is null ? 0 : _fromReserve.GetValueOrDefault(client));
    }

    /// <summary>Records a grant that was admitted.</summary>
    public void Begin(int tenant, string? client)
    {
        Pending++;
        Add(_pendingByTenant, tenant, 1);
        if (client is not null)
        {
            Add(_fromReserve, client, 1);
        }
    }

    /// <summary>Records that a grant was answered.</summary>
    /// <param name="lease">None if it has failed.</param>
    public void End(int tenant, string? client, LeaseId lease)
    {
        Pending--;
        Add(_pendingByTenant, tenant, -1);
        if (client is not null)
        {
            _granted.Enqueue((client, lease));
        }
    }

    private static void Add<TKey>(Dictionary<TKey, int> counts, TKey key, int change)
        where TKey : notnull
    {
        counts.Remove(key, out var count);
        if (count + change > 0)
        {
            counts[key] = count + change;
        }
    }

    private void ForgetEnded()
    {
        var checks = Math.Min(ChecksPerRequest, _granted.Count);
        while (checks > 0 && _granted.TryDequeue(out var grant))
        {
            if (exists(grant.Lease))
            {
                _granted.Enqueue(grant);
                checks--;
            }
            else
            {
                Add(_fromReserve, grant.Client, -1);
            }
        }
    }
}
