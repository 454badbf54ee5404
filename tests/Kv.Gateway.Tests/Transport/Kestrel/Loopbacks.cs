using System.Net;
using System.Net.NetworkInformation;

namespace Kv.Gateway.Tests.Kestrel;

/// <summary>The loopback addresses of this machine.</summary>
internal static class Loopbacks
{
    /// <summary><c>127.0.0.1</c>, and <c>::1</c> unless IPv6 is turned off, as in many containers.</summary>
    public static IReadOnlyList<IPAddress> All { get; } =
        NetworkInterface.GetAllNetworkInterfaces().SelectMany(static card => card.GetIPProperties().UnicastAddresses)
            .Any(static own => own.Address.Equals(IPAddress.IPv6Loopback))
            ? [IPAddress.Loopback, IPAddress.IPv6Loopback]
            : [IPAddress.Loopback];
}
