using System.Net;
using Kv.Gateway.Consul.Dns;

namespace Kv.Gateway.Tests.Consul.Dns;

/// <summary>A few services and a node.</summary>
internal sealed class FixedNames : IDnsNames
{
    private static readonly DnsNode _node = new(Name("n1.node.dc1.consul"), [10, 0, 0, 9], null, ["rack=7"]);

    public bool IsReadable => true;

    public IReadOnlyList<DnsInstance> Service(string service) => service switch
    {
        "web" => [At("10.0.0.1", 80), At("10.0.0.2", 81, "blue", weight: 7), At("fd00::1", 82)],
        "many" => [.. Enumerable.Range(0, 500).Select(static i => At($"10.1.{i / 250}.{i % 250}", i))],
        "twice" => [At("10.0.0.1", 80), At("10.0.0.1", 80), At("10.0.0.1", 81)],
        "named" => [new([], null, Name("shop.example"), Name("shop.example"), 443, 1)],
        "alias" => [Named("N1.node.consul")],
        "chain" => [Named("alias.service.consul")],
        "loop" => [Named("loop.service.consul")],
        "outside" => [Named("web.service.other")],
        "crowd" => [Named("many.service.other")],
        _ => [],
    };

    public DnsNode? Node(string node) => node == "n1" ? _node : null;

    public byte[]? NameAt(IPAddress address) => address.Equals(new IPAddress(_node.Address!)) ? _node.Name : null;

    public IReadOnlyList<DnsNode> Servers() => [_node];

    private static DnsInstance Named(string host) => new([], null, Name(host), Name(host), 80, 1);

    private static DnsInstance At(string address, int port, string tag = "green", int weight = 1)
    {
        var bytes = IPAddress.Parse(address).GetAddressBytes();
        return new DnsInstance([tag], bytes, null, Name($"{Convert.ToHexStringLower(bytes)}.addr.dc1.consul"), port, weight);
    }

    private static byte[] Name(string name) => DnsWriter.Encode(name)!;
}
