using System.Net;
using System.Net.Sockets;
using Kv.Gateway.Kestrel;
using Kv.Testing;
using Xunit;

namespace Kv.Gateway.Tests.Kestrel;

public sealed class AbandonedConnectionsTests
{
    [Fact]
    [OnlyOn(Systems.Linux)]
    public async Task A_client_that_has_left_after_a_long_wait_is_told_from_one_that_still_waits()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var patient = await SendAsync(listener);
        using var waiting = await listener.AcceptSocketAsync();
        using var impatient = await SendAsync(listener);
        impatient.Close();
        using var abandoned = await listener.AcceptSocketAsync();

        await Eventually.HoldsAsync(() => AbandonedConnections.FindWait(abandoned) is not null);

        Assert.Null(AbandonedConnections.FindWait(waiting));
    }

    private static async Task<TcpClient> SendAsync(TcpListener listener)
    {
        var client = new TcpClient();
        await client.ConnectAsync((IPEndPoint)listener.LocalEndpoint);
        await client.GetStream().WriteAsync("GET / HTTP/1.1\r\n\r\n"u8.ToArray());
        return client;
    }
}
