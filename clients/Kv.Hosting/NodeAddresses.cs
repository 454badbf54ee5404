using System.Net;
using System.Net.Sockets;

namespace Kv.Hosting;

/// <summary>The IP addresses of the Akka cluster's registered nodes. An unknown address triggers a new DNS lookup. Thread-safe.</summary>
internal sealed class NodeAddresses
{
    private static readonly TimeSpan _again = TimeSpan.FromSeconds(1);
    private volatile IReadOnlyCollection<string> _hosts = [];
    private volatile HashSet<IPAddress> _known = [];
    private long _resolvedAt;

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
        var found = new HashSet<IPAddress>();
        foreach (var host in _hosts)
        {
            try
            {
                found.UnionWith(await Dns.GetHostAddressesAsync(host).ConfigureAwait(false));
            }
            catch (SocketException)
            {
                // A name that no longer resolves allows no address.
            }
        }

        _known = found;
    }
}
