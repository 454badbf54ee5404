using System.Runtime.InteropServices;

namespace Kv.Actors.Model;

/// <summary>Sums the memory of each client, and finds those that hold the most. Not thread-safe.</summary>
/// <remarks>Connections count for their address. Streams and watchers count for their connection, so clients behind a proxy stay apart.</remarks>
/// <param name="largeBytes">The size from which a holder is compared with the others. It bounds the cost of a comparison.</param>
internal sealed class ClientHoldings(long largeBytes)
{
    private readonly Dictionary<object, long> _holders = [];
    private readonly Dictionary<object, long> _large = [];
    private readonly Dictionary<ClientAccount, Connection> _connections = [];
    private long _added;

    /// <summary>The bytes of all clients that have not been evicted.</summary>
    public long StayingBytes { get; private set; }

    /// <summary>Returns the address or the connection for which a resource counts.</summary>
    public static object HolderOf(ClientAccount client, ClientResource resource) => resource == ClientResource.Connections ? client.Address : client;

    /// <summary>Whether a holder is large, and has at least half as much as the largest.</summary>
    public bool IsAmongLargest(object holder) => _large.TryGetValue(holder, out var own) && 2 * own >= _large.Values.Max();

    /// <summary>Adds bytes; a negative number removes them.</summary>
    public void Add(ClientAccount client, ClientResource resource, long bytes)
    {
        var holder = HolderOf(client, resource);
        var held = _holders.GetValueOrDefault(holder) + bytes;
        Set(_holders, holder, held, least: 1);
        Set(_large, holder, held, largeBytes);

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
        foreach (var (connection, weight) in Weigh().Reverse().OrderByDescending(static weighed => weighed.Weight))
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

    private static void Set(Dictionary<object, long> sums, object holder, long bytes, long least)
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
