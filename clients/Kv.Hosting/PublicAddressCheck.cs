using System.Net.Sockets;
using Akka.Actor;

namespace Kv.Hosting;

/// <summary>Warns of a public address that does not answer. It is no error, because some gateways forward only the connections of other machines.</summary>
internal static class PublicAddressCheck
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(5);

    public static async Task RunAsync(ActorSystem system)
    {
        var address = ((ExtendedActorSystem)system).Provider.DefaultAddress;
        using var deadline = new CancellationTokenSource(_timeout);
        try
        {
            using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await socket.ConnectAsync(address.Host!, address.Port!.Value, deadline.Token).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is SocketException or OperationCanceledException)
        {
            system.Log.Warning(
                "this node cannot reach its own public address {0}:{1}. If other nodes cannot either, stop it and correct "
                    + "KvClusterOptions.PublicAddress, or the public host and port of WithRemoting",
                address.Host, address.Port);
        }
    }
}
