namespace Kv.Gateway.Consul.Dns;

/// <summary>An instance of a service as its records tell it.</summary>
/// <param name="Tags">Clients may ask for those with a tag.</param>
/// <param name="Address">4 or 16 bytes; null if it has a name only.</param>
/// <param name="HostName">That name, encoded; null if it has an address.</param>
/// <param name="Target">Name that SRV records give its machine, encoded.</param>
/// <param name="Port">Its port.</param>
/// <param name="Weight">Its share of calls.</param>
internal sealed record DnsInstance(string[] Tags, byte[]? Address, byte[]? HostName, byte[] Target, int Port, int Weight);

/// <summary>A node as its records tell it.</summary>
/// <param name="Name">Its full name, encoded.</param>
/// <param name="Address">4 or 16 bytes; null if it has a name only.</param>
/// <param name="HostName">That name, encoded; null if it has an address.</param>
/// <param name="Texts">Its metadata, as <c>name=value</c>.</param>
internal sealed record DnsNode(byte[] Name, byte[]? Address, byte[]? HostName, IReadOnlyList<string> Texts);

/// <summary>The names that the DNS server answers for.</summary>
internal interface IDnsNames
{
    /// <summary>Whether the store may be read for whoever asks.</summary>
    bool IsReadable { get; }

    /// <summary>Returns the instances of a service that may be called, in no order.</summary>
    /// <param name="service">Its name in lower case.</param>
    IReadOnlyList<DnsInstance> Service(string service);

    /// <summary>Finds a node; null if there is none.</summary>
    /// <param name="node">Its name in lower case.</param>
    DnsNode? Node(string node);

    /// <summary>Returns the running members, which answer for the zone.</summary>
    IReadOnlyList<DnsNode> Servers();
}
