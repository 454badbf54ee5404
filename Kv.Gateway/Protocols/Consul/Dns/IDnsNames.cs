using System.Net;

namespace Kv.Gateway.Consul.Dns;

/// <summary>The data of a service instance that DNS records need.</summary>
/// <param name="Tags">A query can select instances by tag.</param>
/// <param name="Address">4 or 16 bytes; null if the instance has a host name instead.</param>
/// <param name="HostName">The encoded host name; null if the instance has an address.</param>
/// <param name="Target">The encoded target of its SRV record.</param>
/// <param name="Port">The port of its SRV record.</param>
/// <param name="Weight">The weight of its SRV record.</param>
internal sealed record DnsInstance(string[] Tags, byte[]? Address, byte[]? HostName, byte[] Target, int Port, int Weight)
{
    /// <summary>The tagged address of the other IP version; null if there is none.</summary>
    public byte[]? SecondAddress { get; init; }

    /// <summary>The named ports, with names in lower case; null if there are none.</summary>
    public IReadOnlyDictionary<string, int>? Ports { get; init; }
}

/// <summary>The data of a node that DNS records need.</summary>
/// <param name="Name">The encoded, fully qualified name.</param>
/// <param name="Address">4 or 16 bytes; null if the node has a host name instead.</param>
/// <param name="HostName">The encoded host name; null if the node has an address.</param>
/// <param name="Texts">The metadata, as <c>name=value</c>.</param>
internal sealed record DnsNode(byte[] Name, byte[]? Address, byte[]? HostName, IReadOnlyList<string> Texts)
{
    /// <summary>The tagged address of the other IP version; null if there is none.</summary>
    public byte[]? SecondAddress { get; init; }
}

/// <summary>The names that the DNS server answers for.</summary>
internal interface IDnsNames
{
    /// <summary>Whether DNS queries may read the catalog now.</summary>
    bool IsReadable { get; }

    /// <summary>Returns the passing and warning instances of a service, in any order.</summary>
    /// <param name="service">Its name in lower case.</param>
    IReadOnlyList<DnsInstance> Service(string service);

    /// <summary>Finds a node; null if there is none.</summary>
    /// <param name="node">Its name in lower case.</param>
    DnsNode? Node(string node);

    /// <summary>Returns the encoded name of a node with this address, or else of a service; null if there is none.</summary>
    byte[]? NameAt(IPAddress address);

    /// <summary>Returns the running members, which are the zone's name servers.</summary>
    IReadOnlyList<DnsNode> Servers();
}
