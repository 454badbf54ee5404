using System.Net;

namespace Kv.Gateway.Config;

/// <summary>One SRV record: host and port of a service.</summary>
/// <param name="Host">Name of the host, without the dot at its end.</param>
public sealed record SrvRecord(string Host, int Port);

/// <summary>The DNS queries that discovery needs.</summary>
public interface IDnsSrvResolver
{
    /// <summary>Finds the SRV records of a full name such as <c>_etcd-server._tcp.example.com</c>; none when it does not exist.</summary>
    /// <exception cref="IOException">No server responded; the message names the query.</exception>
    Task<IReadOnlyList<SrvRecord>> ServicesAsync(string name);

    /// <summary>Finds the addresses of a host, which may be an address itself; none when it does not exist.</summary>
    /// <exception cref="IOException">No server responded.</exception>
    Task<IReadOnlyList<IPAddress>> AddressesAsync(string host);
}
