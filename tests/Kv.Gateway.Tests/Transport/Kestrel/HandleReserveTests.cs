using System.Net.Sockets;
using Kv.Gateway.Kestrel;
using Xunit;

namespace Kv.Gateway.Tests.Kestrel;

public sealed class HandleReserveTests
{
    [Theory]
    [InlineData(1_048_576, 512)]
    [InlineData(1024, 128)]
    [InlineData(256, 32)]
    public void File_handles_stay_reserved_however_many_clients_connect(double files, long reserved) =>
        Assert.Equal(new HandleReserve((long)files, reserved), HandleReserve.Within(files));

    [Theory]
    [InlineData(double.NaN)]
    [InlineData(double.PositiveInfinity)]
    public void Without_a_file_limit_connections_are_unlimited(double files)
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        Assert.False(HandleReserve.Within(files).IsTouchedBy(socket));
    }

    [Fact]
    public void Members_may_connect_when_clients_may_no_longer()
    {
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        var reserve = new HandleReserve(socket.Handle + 10, 20);
        Assert.True(reserve.IsTouchedBy(socket));
        Assert.False((reserve.ForPeersAndMetrics with { Reserved = 9 }).IsTouchedBy(socket));
    }
}
