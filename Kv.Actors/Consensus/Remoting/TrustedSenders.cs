using System.Net;

namespace Kv.Actors.Remoting;

/// <summary>Decides which senders may open streams to a node of an Akka cluster, because Akka's own messages can stop and create actors.</summary>
/// <param name="nodes">The addresses of <c>kv.akka.nodes</c>.</param>
/// <param name="isMember">Whether a member of the store has this address.</param>
internal sealed class TrustedSenders(IReadOnlyList<IPNetwork> nodes, Func<IPAddress, bool> isMember)
{
    /// <summary>The default of <c>kv.akka.nodes</c>. No administrator has chosen it, so it admits nobody to a protected member.</summary>
    private static readonly IPNetwork[] _defaultNodes = [new(IPAddress.Loopback, 32), new(IPAddress.IPv6Loopback, 128)];

    /// <summary>Returns why a stream is refused; null when it is accepted.</summary>
    public string? WhyNot(PeerStreamHead head)
    {
        if (head.Remote is not { } remote)
        {
            return null;                                       // a socket file is guarded by its permissions
        }

        var address = remote.IsIPv4MappedToIPv6 ? remote.MapToIPv4() : remote;
        var isListed = nodes.Any(network => network.Contains(address));
        if (head.Distrust is not null)
        {
            return isListed && !nodes.SequenceEqual(_defaultNodes)
                ? null
                : $"{address} has no peer certificate and no member's key. To admit it by its address, set kv.akka.nodes = [\"{address}\"]";
        }

        return head.HasCertificate || isListed || isMember(address) || isMember(remote)
            ? null
            : $"{address} presented no certificate, is not the address of a member, and is not in kv.akka.nodes";
    }
}
