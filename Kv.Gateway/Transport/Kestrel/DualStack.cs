using System.Net;
using System.Net.Sockets;

namespace Kv.Gateway.Kestrel;

/// <summary>Treats wildcard addresses as Go does: <c>0.0.0.0</c> and <c>[::]</c> both mean every IPv4 and IPv6 address of the machine.</summary>
internal static class DualStack
{
    /// <summary>Returns the endpoint to bind: for a wildcard <c>[::]</c>, or <c>0.0.0.0</c> on a machine without IPv6.</summary>
    public static IPEndPoint ToBind(IPEndPoint endpoint, bool hasIPv6) => endpoint.Address.Equals(IPAddress.Any) || endpoint.Address.Equals(IPAddress.IPv6Any)
        ? new IPEndPoint(hasIPv6 ? IPAddress.IPv6Any : IPAddress.Any, endpoint.Port)
        : endpoint;

    /// <summary>Creates an unbound socket for a result of <see cref="ToBind"/>. One for <c>[::]</c> accepts IPv4 too.</summary>
    public static Socket CreateSocket(IPEndPoint endpoint, SocketType type, ProtocolType protocol)
    {
        var socket = new Socket(endpoint.AddressFamily, type, protocol);
        if (endpoint.Address.Equals(IPAddress.IPv6Any))
        {
            socket.DualMode = true;
        }

        return socket;
    }

    /// <summary>Turns <c>[::ffff:10.0.0.7]</c>, as a dual-stack socket reports an IPv4 client, into <c>10.0.0.7</c>.</summary>
    public static EndPoint? Unmap(EndPoint? endpoint) =>
        endpoint is IPEndPoint { Address.IsIPv4MappedToIPv6: true } mapped ? new IPEndPoint(mapped.Address.MapToIPv4(), mapped.Port) : endpoint;
}
