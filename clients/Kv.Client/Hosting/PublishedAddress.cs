using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;
using System.Text.RegularExpressions;

namespace Kv.Client.Hosting;

/// <summary>Derives the address at which others can call a server from the address that it listens on.</summary>
/// <remarks><code>
/// http://10.0.0.5:8080          the same
/// http://+:8080                 http://10.0.0.5:8080, as also for *, 0.0.0.0 and [::]
/// http://+:8080;https://+:8443  http://10.0.0.5:8080, the first of several, as in ASPNETCORE_URLS
/// </code></remarks>
internal static partial class PublishedAddress
{
    [GeneratedRegex(@"^(?<scheme>[A-Za-z][A-Za-z0-9+.-]*://)?(?<host>\[[^\]]*\]|[^/:]*)(?<port>:[0-9]+)?(?<path>/.*)?$")]
    private static partial Regex Parts { get; }

    /// <summary>Returns the address to publish.</summary>
    /// <param name="listened">A URL, or <c>host:port</c>. Any other text is left as it is.</param>
    /// <param name="findOwn">Finds the machine's own address.</param>
    /// <exception cref="InvalidOperationException">It has port 0.</exception>
    public static string Of(string listened, Func<IPAddress> findOwn)
    {
        var all = listened.Split(';', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        if (all.Length == 0 || (all.Length > 1 && !all.All(static one => one.Contains("://", StringComparison.Ordinal)))
            || Parts.Match(all[0]) is not { Success: true } parts)
        {
            return listened;
        }

        if (parts.Groups["port"].Value == ":0")
        {
            throw new InvalidOperationException(
                $"{listened} is not an address that others can call: for port 0, the system chooses a port when the server starts listening. "
                    + $"Return the actual address from {nameof(KvRegistrationOptions)}.{nameof(KvRegistrationOptions.FindAddress)}.");
        }

        var host = parts.Groups["host"].Value;
        if (host is not ("+" or "*") && !(IPAddress.TryParse(host, out var ip) && (ip.Equals(IPAddress.Any) || ip.Equals(IPAddress.IPv6Any))))
        {
            return all[0];
        }

        var own = findOwn();
        return $"{parts.Groups["scheme"].Value}{(own.AddressFamily == AddressFamily.InterNetworkV6 ? $"[{own}]" : own)}"
            + $"{parts.Groups["port"].Value}{parts.Groups["path"].Value}";
    }

    /// <summary>
    /// Finds this machine's address on the network that has a gateway, preferring IPv4. A machine without a network gets the loopback address, since only its
    /// own processes can call it.
    /// </summary>
    public static IPAddress FindOwn() => NetworkInterface.GetAllNetworkInterfaces()
        .Where(static network => network.OperationalStatus != OperationalStatus.Down && network.NetworkInterfaceType != NetworkInterfaceType.Loopback)
        .Select(static network => network.GetIPProperties())
        .SelectMany(static network => network.UnicastAddresses.Select(one => (one.Address, HasGateway: network.GatewayAddresses.Count > 0)))
        .Where(static one => !IPAddress.IsLoopback(one.Address) && !one.Address.IsIPv6LinkLocal)
        .OrderByDescending(static one => one.HasGateway).ThenBy(static one => one.Address.AddressFamily == AddressFamily.InterNetworkV6)
        .Select(static one => one.Address).FirstOrDefault(IPAddress.Loopback);
}
