using System.Net;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Settings;

namespace Kv.Actors.Adapters.Consul.Catalog;

/// <summary>Names the machines that clients run on. Consul has an agent on each machine, so clients expect their ids to be local to it.</summary>
/// <remarks>A machine is named by its IP address. For a client that connects through localhost, it is <c>member:NAME</c>.</remarks>
internal static class Machines
{
    private const string MemberMark = "member:";

    /// <summary>Returns the caller's machine, or null if <c>kv.consul.separate-machines</c> is off.</summary>
    public static string? Of(StoreView view, KvSettings settings) => settings.Consul.SeparatesMachines ? view.Address ?? MemberMark + settings.Name : null;

    /// <summary>Whether two names mean the same machine. A member's machine is also known by the address of its node.</summary>
    public static bool AreSame(ServiceCatalog catalog, string one, string other) => one == other || AddressOf(catalog, one) == AddressOf(catalog, other);

    /// <summary>Whether a host means a different machine for each client.</summary>
    public static bool IsLoopback(string host) => host == "localhost" || (IPAddress.TryParse(host, out var address) && IPAddress.IsLoopback(address));

    /// <summary>Whether a host can identify a machine. A loopback address and an unspecified address, such as <c>0.0.0.0</c>, cannot.</summary>
    public static bool NamesOneMachine(string host) =>
        !IsLoopback(host) && !(IPAddress.TryParse(host, out var address) && (address.Equals(IPAddress.Any) || address.Equals(IPAddress.IPv6Any)));

    private static string AddressOf(ServiceCatalog catalog, string machine) => machine.StartsWith(MemberMark, StringComparison.Ordinal)
        && catalog.At(CatalogKeys.Node(machine[MemberMark.Length..])) is NodeEntry { Record.Address: var address } && !IsLoopback(address)
            ? address
            : machine;
}
