using System.Net;
using System.Net.Sockets;
using Kv.Actors.Settings;

namespace Kv.Gateway.Consul.Health;

/// <summary>Restricts the targets of health checks, because a client chooses the target but the member makes the call.</summary>
/// <remarks><code>
///  10.0.0.5                   may be called
///  169.254.169.254            refused: metadata of cloud machines, with their credentials
///  ::ffff:169.254.169.254     refused, as it leads to the same place; so do 64:ff9b::a9fe:a9fe and 2002:a9fe:a9fe::
/// </code></remarks>
/// <param name="refused">Networks that no check may call, such as <c>169.254.0.0/16</c>.</param>
/// <param name="allowed">Exceptions to the refused networks.</param>
internal sealed class CallableAddresses(IReadOnlyList<IPNetwork> refused, IReadOnlyList<IPNetwork> allowed)
{
    private static readonly IPNetwork _nat64 = IPNetwork.Parse("64:ff9b::/96"), _sixToFour = IPNetwork.Parse("2002::/16");

    /// <summary>Reads the settings.</summary>
    /// <exception cref="InvalidDataException">An entry is not a valid network.</exception>
    public static CallableAddresses Of(ConsulSettings settings) => Of(settings.RefusedCheckAddresses, settings.AllowedCheckAddresses);

    /// <summary>Parses the networks of the settings.</summary>
    /// <exception cref="InvalidDataException">An entry is not a valid network.</exception>
    public static CallableAddresses Of(IEnumerable<string> refused, IEnumerable<string> allowed)
    {
        return new CallableAddresses(
            [.. refused.Select(static text => Read("kv.consul.refused-check-addresses", text))],
            [.. allowed.Select(static text => Read("kv.consul.allowed-check-addresses", text))]);

        static IPNetwork Read(string key, string text) =>
            IPNetwork.TryParse(text, out var network) ? network
            : IPAddress.TryParse(text, out var address) ? new IPNetwork(address, address.AddressFamily == AddressFamily.InterNetwork ? 32 : 128)
            : throw new InvalidDataException($"{key} has \"{text}\": it must be an address or a network, such as 10.0.0.0/8");
    }

    /// <summary>Whether a check may call an address.</summary>
    public bool Allows(IPAddress address)
    {
        var final = Final(address);
        return !refused.Any(network => network.Contains(final)) || allowed.Any(network => network.Contains(final));
    }

    /// <summary>Selects the addresses of a host that may be called.</summary>
    /// <param name="host">The host name in the check.</param>
    /// <param name="addresses">The resolved addresses.</param>
    /// <exception cref="IOException">None of the addresses may be called.</exception>
    public IPAddress[] Select(string host, IPAddress[] addresses)
    {
        var callable = Array.FindAll(addresses, Allows);
        return callable.Length > 0 ? callable
            : addresses.Length == 0 ? throw new IOException($"{host} has no address")
            : throw new IOException($"{Describe(host, addresses[0])} may not be called by checks. Members allow it with kv.consul.allowed-check-addresses.");
    }

    private static string Describe(string host, IPAddress address) => host == address.ToString() ? host : $"{host} ({address})";

    /// <summary>Returns the effective destination of an address, because some IPv6 addresses embed an IPv4 address.</summary>
    private static IPAddress Final(IPAddress address)
    {
        if (address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any))
        {
            return IPAddress.Loopback;                         // Linux connects to loopback for the unspecified address
        }

        if (address.AddressFamily != AddressFamily.InterNetworkV6)
        {
            return address;
        }

        if (address.IsIPv4MappedToIPv6)
        {
            return address.MapToIPv4();
        }

        var bytes = address.GetAddressBytes();
        return _nat64.Contains(address) || (bytes.AsSpan(0, 12).IndexOfAnyExcept((byte)0) < 0 && bytes[12] != 0) ? new IPAddress(bytes.AsSpan(12))
            : _sixToFour.Contains(address) ? new IPAddress(bytes.AsSpan(2, 4))
            : new IPAddress(bytes);                            // drops the scope id, which networks do not have
    }
}
