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
    public void Files_have_their_handles_whoever_connects(double files, long reserved) =>
        Assert.Equal(new HandleReserve((long)files, reserved), HandleReserve.Within(files));

    [Theory]
    [InlineData(double.NaN)]
    [InlineData(double.PositiveInfinity)]
    public void Without_a_limit_of_files_there_is_none_of_connections(double files)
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
