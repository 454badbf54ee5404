using System.Net;
using System.Net.Sockets;
using Kv.Testing.Network;
using Xunit;

namespace Kv.Testing.Tests.Network;

/// <summary>Tests the effect of links on real connections from member "from" through a proxy in front of member "to".</summary>
public sealed class TcpProxyTests : IAsyncLifetime
{
    private static readonly TimeSpan s_patience = PatientTestKit.Patience;

    private readonly LinkTable _links = new(["from", "to"]);
    private readonly TcpListener _target = new(IPAddress.Loopback, 0);
    private TcpProxy _proxy = null!;

    private int TargetPort => ((IPEndPoint)_target.LocalEndpoint).Port;

    public ValueTask InitializeAsync()
    {
        _target.Start();
        _proxy = new TcpProxy(TargetPort, (_, _) => _links.Between("from", "to"));
        return ValueTask.CompletedTask;
    }

    public async ValueTask DisposeAsync()
    {
        _target.Stop();
        await _proxy.DisposeAsync();
    }

    [Fact]
    public async Task Data_and_closes_pass_in_both_directions()
    {
        var (from, to) = await ConnectAsync();
        using (from)
        using (to)
        {
            await SendAsync(from, 1);
            Assert.Equal(1, await ReceiveAsync(to));
            await SendAsync(to, 2);
            Assert.Equal(2, await ReceiveAsync(from));
            from.Shutdown(SocketShutdown.Send);
            Assert.Equal(-1, await ReceiveAsync(to));
            await SendAsync(to, 3);                                // the other way is still open
            Assert.Equal(3, await ReceiveAsync(from));
        }
    }

    [Fact]
    public async Task A_held_link_delays_bytes_in_one_direction_only_and_releases_them_in_order()
    {
        var (from, to) = await ConnectAsync();
        using (from)
        using (to)
        {
            var hold = _links["from", "to"].Hold();
            await SendAsync(from, 1);
            await SendAsync(to, 9);
            Assert.Equal(9, await ReceiveAsync(from));             // answers pass
            await SendAsync(from, 2);
            var arrived = ReceiveAsync(to);
            await SendAsync(to, 8);
            Assert.Equal(8, await ReceiveAsync(from));
            Assert.False(arrived.IsCompleted);
            hold.Dispose();
            Assert.Equal(1, await arrived);
            Assert.Equal(2, await ReceiveAsync(to));
        }
    }

    [Fact]
    public async Task A_link_held_twice_stays_held_until_both_let_go()
    {
        var link = _links["from", "to"];
        var (first, second) = (link.Hold(), link.Hold());
        first.Dispose();
        first.Dispose();                                           // once is once
        Assert.True(link.IsHeld);
        var passing = link.PassAsync(CancellationToken.None);
        Assert.False(passing.IsCompleted);
        second.Dispose();
        await passing.WaitAsync(s_patience);
    }

    [Fact]
    public async Task A_refusing_link_breaks_open_and_new_connections()
    {
        var (from, to) = await ConnectAsync();
        using (from)
        using (to)
        {
            using (_links["to", "from"].Refuse())
            {
                Assert.Equal(-1, await ReceiveAsync(from));
                Assert.Equal(-1, await ReceiveAsync(to));
                Assert.True(await IsRefusedAsync());
            }

            var (again, accepted) = await ConnectAsync();
            using (again)
            using (accepted)
            {
                await SendAsync(again, 1);
                Assert.Equal(1, await ReceiveAsync(accepted));
            }
        }
    }

    [Fact]
    public async Task A_slow_link_delays()
    {
        var (from, to) = await ConnectAsync();
        using (from)
        using (to)
        using (_links["from", "to"].Slow(TimeSpan.FromMilliseconds(200)))
        {
            var clock = System.Diagnostics.Stopwatch.StartNew();
            await SendAsync(from, 1);
            Assert.Equal(1, await ReceiveAsync(to));
            Assert.InRange(clock.ElapsedMilliseconds, 180, long.MaxValue);
        }
    }

    [Fact]
    public async Task A_process_that_is_not_a_member_is_refused()
    {
        await using var strict = new TcpProxy(TargetPort, static (_, _) => null);
        using var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, strict.Port);
        Assert.Equal(-1, await ReceiveAsync(socket));
    }

    [Fact]
    public async Task A_filter_drops_data_or_resets_the_connection()
    {
        var (from, to) = await ConnectAsync();
        using (from)
        using (to)
        using (_links["from", "to"].Filter(static chunk => (ChunkFate)chunk[0]))
        {
            await SendAsync(from, (byte)ChunkFate.Drop);
            await Eventually.HoldsAsync(() => _links["from", "to"].Bytes == 1);
            await SendAsync(from, (byte)ChunkFate.Pass);
            Assert.Equal((byte)ChunkFate.Pass, await ReceiveAsync(to));
            await SendAsync(from, (byte)ChunkFate.Reset);
            Assert.Equal(-1, await ReceiveAsync(to));
            Assert.Equal(-1, await ReceiveAsync(from));
        }
    }

    [Fact]
    public async Task A_reset_ends_the_open_connections_without_delivering_held_data()
    {
        var (from, to) = await ConnectAsync();
        using (from)
        using (to)
        {
            using (_links["from", "to"].Hold())
            {
                await SendAsync(from, 1);
                _proxy.ResetConnections();
            }

            Assert.Equal(-1, await ReceiveAsync(to));
        }
    }

    private async Task<(Socket From, Socket To)> ConnectAsync()
    {
        var from = await DialAsync();
        return (from, await _target.AcceptSocketAsync().WaitAsync(s_patience));
    }

    private async Task<Socket> DialAsync()
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, _proxy.Port);
        return socket;
    }

    /// <summary>
    /// Whether a new connection is reset. That happens while connecting or at the first read, depending on whether the proxy or the client is faster.
    /// </summary>
    private async Task<bool> IsRefusedAsync()
    {
        try
        {
            using var late = await DialAsync();
            return await ReceiveAsync(late) == -1;
        }
        catch (SocketException reset) when (reset.SocketErrorCode is SocketError.ConnectionReset)
        {
            return true;
        }
    }

    private static async Task SendAsync(Socket socket, byte value) => await socket.SendAsync(new[] { value });

    /// <summary>The next byte; -1 when the connection has ended or was broken.</summary>
    private static async Task<int> ReceiveAsync(Socket socket)
    {
        var one = new byte[1];
        try
        {
            return await socket.ReceiveAsync(one).WaitAsync(s_patience) == 0 ? -1 : one[0];
        }
        catch (SocketException)
        {
            return -1;
        }
    }
}
