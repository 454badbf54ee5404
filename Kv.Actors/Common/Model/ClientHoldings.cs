using System.Runtime.InteropServices;

namespace Kv.Actors.Model;

/// <summary>Sums the memory of each client, and finds those that hold the most. Not thread-safe.</summary>
/// <remarks>
/// Connections count for their address. Streams and watchers count for their connection, so clients behind a proxy stay apart. All of them also count for
/// the connection's tenant, so its many small clients are treated as one large one.
/// </remarks>
/// <param name="largeBytes">The size from which a holder is compared with the others. It bounds the cost of a comparison.</param>
internal sealed class ClientHoldings(long largeBytes)
{
    private readonly Dictionary<object, long> _holders = [];
    private readonly Dictionary<object, long> _large = [];
    private readonly Dictionary<ClientAccount, Connection> _connections = [];
    private readonly Dictionary<int, long> _tenants = [];
    private long _added;

    /// <summary>The bytes of all clients that have not been evicted.</summary>
    public long StayingBytes { get; private set; }

    /// <summary>Returns the address or the connection for which a resource counts.</summary>
    public static object HolderOf(ClientAccount client, ClientResource resource) => resource == ClientResource.Connections ? client.Address : client;

    /// <summary>Whether a client or its tenant is large, and has at least half as much as the largest.</summary>
    /// <remarks>A tenant counts only if it has twice as much as any single holder, so that one leak does not lock its other clients out.</remarks>
    public bool IsAmongLargest(ClientAccount client, ClientResource resource)
    {
        var ownBytes = _large.GetValueOrDefault(HolderOf(client, resource));
        var tenantBytes = _tenants.GetValueOrDefault(client.Tenant);
        if (Math.Max(ownBytes, tenantBytes) < Math.Max(1, largeBytes))
        {
            return false;
        }

        var largestHolder = _large.Values.DefaultIfEmpty().Max();
        var largestTenant = _tenants.Values.DefaultIfEmpty().Max();
        return largestTenant > 2 * largestHolder ? 2 * tenantBytes >= largestTenant : 2 * ownBytes >= largestHolder;
    }

    /// <summary>Returns the largest address, or the connection with the most streams and watchers; null if there is none. O(n).</summary>
    public object? FindLargest(ClientResource resource)
    {
        var isAddress = resource == ClientResource.Connections;
        return _holders.Where(holder => (holder.Key is string) == isAddress).DefaultIfEmpty().MaxBy(static holder => holder.Value).Key;
    }

    /// <summary>Moves all that a connection holds to a tenant.</summary>
    public void SetTenant(ClientAccount client, int tenant)
    {
        var bytes = _connections.GetValueOrDefault(client)?.Bytes ?? 0;
        AddToTenant(client.Tenant, -bytes);
        AddToTenant(tenant, bytes);
        client.Tenant = tenant;
    }

    /// <summary>Adds bytes; a negative number removes them.</summary>
    public void Add(ClientAccount client, ClientResource resource, long bytes)
    {
        var holder = HolderOf(client, resource);
        var held = _holders.GetValueOrDefault(holder) + bytes;
        Set(_holders, holder, held, least: 1);
        Set(_large, holder, held, largeBytes);
        AddToTenant(client.Tenant, bytes);

        var connection = CollectionsMarshal.GetValueRefOrAddDefault(_connections, client, out _) ??= new Connection(client, _added++);
        connection.Bytes += bytes;
        StayingBytes += connection.IsEvicted ? 0 : bytes;
        if (connection.Bytes == 0)
        {
            _connections.Remove(client);
        }
    }

    /// <summary>Chooses the connections to close, from the largest holder down. An address loses its newest first. O(n log n).</summary>
    /// <param name="wantedBytes">Large holders are evicted until this much stays.</param>
    /// <param name="maxBytes">Small holders are evicted until this much stays.</param>
    public List<ClientAccount> Evict(long wantedBytes, long maxBytes)
    {
        List<ClientAccount> evicted = [];
        foreach (var (connection, weight) in WeighWithTenants().Reverse().OrderByDescending(static weighed => weighed.Weight))
        {
            if (StayingBytes <= (weight >= largeBytes ? wantedBytes : maxBytes))
            {
                break;
            }

            connection.IsEvicted = true;
            StayingBytes -= connection.Bytes;
            evicted.Add(connection.Client);
        }

        return evicted;
    }

    private static void Set<T>(Dictionary<T, long> sums, T holder, long bytes, long least)
        where T : notnull
    {
        if (bytes >= least)
        {
            sums[holder] = bytes;
        }
        else
        {
            sums.Remove(holder);
        }
    }

    private void AddToTenant(int tenant, long bytes)
    {
        if (tenant != 0)
        {
            Set(_tenants, tenant, _tenants.GetValueOrDefault(tenant) + bytes, least: 1);
        }
    }

    /// <summary>Raises each weight to the sum of the tenant's connections up to this one. A tenant loses its large ones first, and then its newest.</summary>
    private IEnumerable<(Connection Connection, long Weight)> WeighWithTenants()
    {
        Dictionary<int, long> sums = [];
        foreach (var (connection, weight) in Weigh().OrderBy(weighed => Math.Max(weighed.Weight, largeBytes)))
        {
            var tenant = connection.Client.Tenant;
            sums[tenant] = tenant == 0 ? 0 : sums.GetValueOrDefault(tenant) + connection.Bytes;
            yield return (connection, Math.Max(weight, sums[tenant]));
        }
    }

    /// <summary>A connection weighs as much as its streams and watchers, or as its address's connections up to this one, whichever is more.</summary>
    private IEnumerable<(Connection Connection, long Weight)> Weigh()
    {
        Dictionary<string, long> addresses = [];
        var closable = _connections.Values.Where(static connection => connection is { IsEvicted: false, Client.Disconnect: not null });
        foreach (var connection in closable.OrderBy(static connection => connection.Number))
        {
            var ownBytes = _holders.GetValueOrDefault(connection.Client);
            var addressBytes = addresses.GetValueOrDefault(connection.Client.Address) + connection.Bytes - ownBytes;
            addresses[connection.Client.Address] = addressBytes;
            yield return (connection, Math.Max(ownBytes, addressBytes));
        }
    }

    private sealed class Connection(ClientAccount client, long number)
    {
        public ClientAccount Client => client;

        public long Number => number;

        public long Bytes { get; set; }

        public bool IsEvicted { get; set; }
    }
}
