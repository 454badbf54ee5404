using System.Net;
using System.Net.Sockets;
using Kv.Gateway.Kestrel;
using Kv.Gateway.Tests.Config;
using Kv.Testing;
using Kv.Testing.Processes;
using Xunit;

namespace Kv.Gateway.Tests.Kestrel;

public sealed class ListenSocketsTests
{
    /// <summary>A client that lost power stays silent. The kernel probes it and closes the connection.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [OnlyOn(Systems.Linux)]
    public async Task An_accepted_connection_ends_when_its_client_has_vanished(bool reusesAddress)
    {
        using var listener = new ListenSockets(ReusesPort: false, reusesAddress).Bind(new IPEndPoint(IPAddress.Loopback, 0));
        listener.Listen();
        using var client = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await client.ConnectAsync(listener.LocalEndPoint!);
        using var accepted = await listener.AcceptAsync();
        Assert.NotEqual(0, accepted.GetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive));
        Assert.Equal(30, accepted.GetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime));
        Assert.Equal(30, accepted.GetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval));
    }

    [Theory]
    [InlineData("0.0.0.0", false)]
    [InlineData("0.0.0.0", true)]
    [InlineData("::", false)]
    public async Task A_wildcard_accepts_both_families(string wildcard, bool reusesAddress)
    {
        using var listener = new ListenSockets(ReusesPort: false, reusesAddress).Bind(new IPEndPoint(IPAddress.Parse(wildcard), 0));
        listener.Listen();
        foreach (var address in Loopbacks.All)
        {
            using var client = new Socket(SocketType.Stream, ProtocolType.Tcp);
            await client.ConnectAsync(address, ((IPEndPoint)listener.LocalEndPoint!).Port);
            using var accepted = await listener.AcceptAsync();
            Assert.Equal(address, ((IPEndPoint)DualStack.Unmap(accepted.RemoteEndPoint)!).Address);
        }
    }

    [Theory]
    [InlineData("0.0.0.0")]
    [InlineData("::")]
    public void Without_IPv6_a_wildcard_is_every_IPv4_address(string wildcard)
    {
        using var listener = new ListenSockets(ReusesPort: false, ReusesAddress: false) { HasIPv6 = false }.Bind(new IPEndPoint(IPAddress.Parse(wildcard), 0));
        Assert.Equal(IPAddress.Any, ((IPEndPoint)listener.LocalEndPoint!).Address);
    }

    [Fact]
    public void The_IPv4_wildcard_leaves_room_for_an_IPv6_url_with_the_same_port()
    {
        var port = FreePorts.Next();
        var options = Configured.Options($"--listen-client-urls=http://0.0.0.0:{port},http://[::1]:{port} --advertise-client-urls=http://a:1");
        using var listener = ListenSockets.Of(options).Bind(new IPEndPoint(IPAddress.Any, port));
        Assert.Equal(AddressFamily.InterNetwork, listener.AddressFamily);
    }

    [Theory]
    [InlineData("127.0.0.1")]
    [InlineData("::")]
    [OnlyOn(Systems.Unix)]
    public void A_port_is_shared_only_if_all_listeners_ask_for_it(string address)
    {
        var sharing = new ListenSockets(ReusesPort: true, ReusesAddress: false);
        using var first = sharing.Bind(new IPEndPoint(IPAddress.Parse(address), 0));
        first.Listen();
        using var second = sharing.Bind(first.LocalEndPoint!);
        second.Listen();
        var alone = new ListenSockets(ReusesPort: false, ReusesAddress: true);
        Assert.Equal(SocketError.AddressAlreadyInUse, Assert.Throws<SocketException>(() =>
        {
            using var third = alone.Bind(first.LocalEndPoint!);
            third.Listen();
        }).SocketErrorCode);
    }
}
