using System.Net;
using System.Net.Sockets;
using Kv.Testing.Network;
using Xunit;

namespace Kv.Testing.Tests.Network;

[OnlyOn(Systems.Linux)]
public sealed class SocketOwnerTests
{
    /// <summary>Go connects from an IPv4 socket, and .NET from a dual-mode one.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_connection_has_an_owner_until_it_is_closed(bool isDualMode)
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        var toPort = ((IPEndPoint)listener.LocalEndpoint).Port;
        using var client = isDualMode ? new TcpClient() : new TcpClient(AddressFamily.InterNetwork);
        client.Connect(IPAddress.Loopback, toPort);
        var fromPort = ((IPEndPoint)client.Client.LocalEndPoint!).Port;

        Assert.Equal(Environment.ProcessId, SocketOwner.Find(fromPort, toPort, [0, Environment.ProcessId]));
        client.Close();
        Assert.Equal(0, SocketOwner.Find(fromPort, toPort, [Environment.ProcessId]));
    }
}
