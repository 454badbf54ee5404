using System.Net;
using System.Net.Sockets;

namespace Kv.Hosting;

/// <summary>The IP addresses of the Akka cluster's registered nodes. An unknown address triggers a new DNS lookup. Thread-safe.</summary>
/// <param name="lookUp">Resolves a host; DNS by default.</param>
internal sealed class NodeAddresses(Func<string, Task<IPAddress[]>>? lookUp = null)
{
    private static readonly TimeSpan _again = TimeSpan.FromSeconds(1);
    private readonly Func<string, Task<IPAddress[]>> _lookUp = lookUp ?? Dns.GetHostAddressesAsync;
    private readonly Lock _gate = new();
    private volatile IReadOnlyCollection<string> _hosts = [];
    private volatile HashSet<IPAddress> _known = [];
    private long _resolvedAt;
    private long _begun;                                       // the number of the newest lookup
    private long _knownFrom;                                   // the number of the lookup that gave the known addresses

    /// <summary>Sets the hosts of the nodes.</summary>
    public void Set(IReadOnlyCollection<string> hosts)
    {
        _hosts = hosts;
        _ = ResolveAsync();
    }

    /// <summary>Whether a node has this address. If not, the names are resolved again, so a later call may return true.</summary>
    public bool Has(IPAddress address)
    {
        var has = _known.Contains(address);
        if (!has && TimeProvider.System.GetElapsedTime(Volatile.Read(ref _resolvedAt)) > _again)
        {
            _ = ResolveAsync();
        }

        return has;
    }

    private async Task ResolveAsync()
    {
        Volatile.Write(ref _resolvedAt, TimeProvider.System.GetTimestamp());
        var number = Interlocked.Increment(ref _begun);        // before the hosts are read, so the last number has the newest hosts
        var found = new HashSet<IPAddress>();
        foreach (var host in _hosts)
        {
            try
            {
                found.UnionWith(await _lookUp(host).ConfigureAwait(false));
            }
            catch (SocketException)
            {
                // A name that no longer resolves allows no address.
            }
        }

        lock (_gate)
        {
            if (number > _knownFrom)                           // lookups end in any order
            {
                _knownFrom = number;
                _known = found;
            }
        }
    }
}
