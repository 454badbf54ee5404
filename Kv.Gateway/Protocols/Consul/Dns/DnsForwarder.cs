using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;

namespace Kv.Gateway.Consul.Dns;

/// <summary>Passes queries for other names on to other servers, packet by packet, and their answers back.</summary>
/// <param name="servers">They are asked one after the other until one answers.</param>
/// <param name="clock">Time for waits.</param>
internal sealed class DnsForwarder(IReadOnlyList<IPEndPoint> servers, TimeProvider clock)
{
    private const int MaxQueries = 512;

    /// <summary>Longest wait for one server.</summary>
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(2);

    private readonly SemaphoreSlim _queries = new(MaxQueries);

    /// <summary>Asks the servers.</summary>
    /// <param name="packet">The client's query.</param>
    /// <param name="isTcp">Whether it came by TCP, for an answer that UDP has no room for.</param>
    /// <param name="cancel">Ends the wait.</param>
    /// <returns>The answer; a failure if no server has one.</returns>
    public async Task<byte[]> AskAsync(byte[] packet, bool isTcp, CancellationToken cancel)
    {
        if (_queries.Wait(0, CancellationToken.None))
        {
            try
            {
                foreach (var server in servers)
                {
                    if (await AskAsync(server, packet, isTcp, cancel).ConfigureAwait(false) is { } answer)
                    {
                        return answer;
                    }
                }
            }
            finally
            {
                _queries.Release();
            }
        }

        var failure = new byte[DnsQuery.HeaderBytes + packet.Length + 16];
        return failure[..DnsResponder.Fail(packet, failure)];
    }

    private async Task<byte[]?> AskAsync(IPEndPoint server, byte[] packet, bool isTcp, CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(_patience, clock);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        using var socket = isTcp ? new Socket(server.AddressFamily, SocketType.Stream, ProtocolType.Tcp) : new Socket(server.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
        try
        {
            await socket.ConnectAsync(server, end.Token).ConfigureAwait(false);
            return isTcp ? await ByTcpAsync(socket, packet, end.Token).ConfigureAwait(false) : await ByUdpAsync(socket, packet, end.Token).ConfigureAwait(false);
        }
        catch (SocketException)
        {
            return null;                                       // the next server is asked
        }
        catch (OperationCanceledException) when (!cancel.IsCancellationRequested)
        {
            return null;
        }
    }

    private static async Task<byte[]?> ByUdpAsync(Socket socket, byte[] packet, CancellationToken cancel)
    {
        await socket.SendAsync(packet, cancel).ConfigureAwait(false);
        var answer = new byte[ushort.MaxValue];
        while (true)
        {
            var length = await socket.ReceiveAsync(answer, cancel).ConfigureAwait(false);
            if (length >= DnsQuery.HeaderBytes && answer.AsSpan(0, 2).SequenceEqual(packet.AsSpan(0, 2)))
            {
                return answer[..length];
            }
        }
    }

    private static async Task<byte[]?> ByTcpAsync(Socket socket, byte[] packet, CancellationToken cancel)
    {
        using var stream = new NetworkStream(socket);
        var length = new byte[2];
        BinaryPrimitives.WriteUInt16BigEndian(length, (ushort)packet.Length);
        await stream.WriteAsync((byte[])[.. length, .. packet], cancel).ConfigureAwait(false);
        try
        {
            await stream.ReadExactlyAsync(length, cancel).ConfigureAwait(false);
            var answer = new byte[BinaryPrimitives.ReadUInt16BigEndian(length)];
            await stream.ReadExactlyAsync(answer, cancel).ConfigureAwait(false);
            return answer;
        }
        catch (IOException)
        {
            return null;                                       // it closed the connection
        }
    }
}
