using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;

namespace Kv.Gateway.Consul.Dns;

/// <summary>Forwards queries for names outside the zone to other DNS servers, and relays their responses.</summary>
/// <param name="servers">Are tried in order until one responds.</param>
/// <param name="clock">The clock for timeouts.</param>
internal sealed class DnsForwarder(IReadOnlyList<IPEndPoint> servers, TimeProvider clock)
{
    private const int MaxQueries = 512;

    /// <summary>The timeout for one server.</summary>
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(2);

    private readonly SemaphoreSlim _queries = new(MaxQueries);

    /// <summary>Forwards a query, over TCP if it arrived over TCP.</summary>
    /// <returns>The response, or a failure response if no server answers.</returns>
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

    /// <summary>Adds the addresses of a host name outside the zone to a response. Without an answer from the servers, it stays as it is.</summary>
    /// <param name="packet">The client's query.</param>
    /// <param name="alias">The response that ends with the host name.</param>
    /// <param name="isTcp">Whether the query arrived over TCP.</param>
    /// <param name="cancel">Ends the wait.</param>
    public async Task<byte[]> CompleteAsync(byte[] packet, ExternalAlias alias, bool isTcp, CancellationToken cancel)
    {
        DnsQuery.Read(packet, out var query);
        var id = (ushort)RandomNumberGenerator.GetInt32(ushort.MaxValue + 1);
        var upstream = await AskAsync(alias.CreateQuery(id, query.Type), isTcp, cancel).ConfigureAwait(false);
        return alias.Complete(upstream, query.Type, query.MaxResponseBytes(isTcp));
    }

    private async Task<byte[]?> AskAsync(IPEndPoint server, byte[] packet, bool isTcp, CancellationToken cancel)
    {
        using var late = new CancellationTokenSource(_patience, clock);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        using var socket = isTcp
            ? new Socket(server.AddressFamily, SocketType.Stream, ProtocolType.Tcp)
            : new Socket(server.AddressFamily, SocketType.Dgram, ProtocolType.Udp);
        try
        {
            await socket.ConnectAsync(server, end.Token).ConfigureAwait(false);
            return isTcp
                ? await ByTcpAsync(socket, packet, end.Token).ConfigureAwait(false)
                : await ByUdpAsync(socket, packet, end.Token).ConfigureAwait(false);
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
