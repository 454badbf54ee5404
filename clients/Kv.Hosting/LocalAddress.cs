using System.Net;
using System.Net.Sockets;
using Kv.Client.Hosting;

namespace Kv.Hosting;

/// <summary>Finds the address of this machine that the other nodes can most likely reach.</summary>
internal static class LocalAddress
{
    /// <summary>Well below the time that Akka.Remote allows for its start.</summary>
    private static readonly TimeSpan _lookupTimeout = TimeSpan.FromSeconds(3);

    /// <summary>Returns the local address of the route to the store, or the machine's main address if there is no route yet. The store may be down.</summary>
    /// <param name="avoidsLoopback">Whether other machines are expected even if the store is on this one.</param>
    public static IPAddress Find(IEnumerable<Uri> store, bool avoidsLoopback)
    {
        // This blocks, as the start of an actor system does.
        var members = Task.WhenAll(store.Select(LookUpAsync)).GetAwaiter().GetResult();
        var local = members.SelectMany(static addresses => addresses).Select(RouteTo).OfType<IPAddress>();
        var best = local.OrderBy(IPAddress.IsLoopback).ThenBy(static address => address.AddressFamily != AddressFamily.InterNetwork).FirstOrDefault();
        if (best is not null && !IPAddress.IsLoopback(best))
        {
            return best;
        }

        return best is null || avoidsLoopback ? PublishedAddress.FindOwn() : IPAddress.Loopback;
    }

    private static async Task<IPAddress[]> LookUpAsync(Uri endpoint)
    {
        if (IPAddress.TryParse(endpoint.Host, out var address))
        {
            return [address];
        }

        if (endpoint.IsLoopback)
        {
            return [IPAddress.Loopback];
        }

        try
        {
            return await Dns.GetHostAddressesAsync(endpoint.IdnHost).WaitAsync(_lookupTimeout).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is SocketException or TimeoutException)
        {
            return [];
        }
    }

    private static IPAddress? RouteTo(IPAddress remote)
    {
        try
        {
            // Connecting a UDP socket only selects the route. It sends nothing.
            using var socket = new Socket(remote.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
            socket.Connect(remote, port: 9);
            return (socket.LocalEndPoint as IPEndPoint)?.Address;
        }
        catch (SocketException)
        {
            return null;
        }
    }
}
