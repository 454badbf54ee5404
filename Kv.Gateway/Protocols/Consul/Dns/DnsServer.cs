using System.Buffers.Binary;
using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Sockets;
using Kv.Actors.Model;
using Kv.Gateway.Kestrel;
using Kv.Gateway.Logging;
using Kv.Gateway.Platform;

namespace Kv.Gateway.Consul.Dns;

/// <summary>Serves DNS over UDP and TCP on one port.</summary>
/// <param name="address">The listen address. With port 0 the system chooses a port.</param>
/// <param name="responder">Builds the responses.</param>
/// <param name="forwarder">Forwards names outside the zone; null to refuse them.</param>
/// <param name="clock">The clock for timeouts.</param>
/// <param name="log">Receives errors.</param>
internal sealed class DnsServer(IPEndPoint address, DnsResponder responder, DnsForwarder? forwarder, TimeProvider clock, ILogger log) : IAsyncDisposable
{
    private const int MaxConnections = 256;
    private const int MaxBindAttempts = 1000;                  // Windows and macOS choose consecutive ports

    /// <summary>The idle timeout of a TCP connection.</summary>
    private static readonly TimeSpan _idle = TimeSpan.FromSeconds(10);

    private readonly CancellationTokenSource _stopping = new();
    private readonly ClientCounts<IPAddress> _connections = new(new SharedLimit(MaxConnections));
    private readonly LogRateLimiter _refusals = new(clock, burst: 1, TimeSpan.FromMinutes(1));
    private Socket? _udp, _tcp;
    private Task _serving = Task.CompletedTask;

    /// <summary>The bound address.</summary>
    public IPEndPoint Address => new(address.Address, ((IPEndPoint)_tcp!.LocalEndPoint!).Port);

    /// <summary>Binds the port and starts serving.</summary>
    /// <exception cref="IOException">The port is in use, or may not be bound.</exception>
    public void Start()
    {
        for (var attempt = 1; ; attempt++)
        {
            try
            {
                Bind();
                break;
            }
            catch (SocketException failed)
            {
                _tcp?.Dispose();
                _udp?.Dispose();

                // For port 0, the system chooses a free TCP port, which a UDP socket may have, or Windows may have reserved for UDP.
                var isTaken = failed.SocketErrorCode is SocketError.AddressAlreadyInUse or SocketError.AccessDenied;
                var mayChooseAgain = address.Port == 0 && isTaken && attempt < MaxBindAttempts;
                if (!mayChooseAgain)
                {
                    throw new IOException(
                        $"listen for DNS on {address}: {failed.Message}; --listen-consul-dns or kv.consul.dns-address names another address, or none", failed);
                }
            }
        }

        _serving = Task.WhenAll(ServeUdpAsync(_udp), AcceptAsync(_tcp));
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync().ConfigureAwait(false);
        _udp?.Dispose();
        _tcp?.Dispose();
        await _serving.ConfigureAwait(false);
    }

    [MemberNotNull(nameof(_tcp), nameof(_udp))]
    private void Bind()
    {
        var local = DualStack.ToBind(address, Socket.OSSupportsIPv6);
        _tcp = DualStack.CreateSocket(local, SocketType.Stream, ProtocolType.Tcp);
        _tcp.Bind(local);
        _tcp.Listen();
        _udp = DualStack.CreateSocket(local, SocketType.Dgram, ProtocolType.Udp);
        if (ReplySource.IsNeeded(local.Address))
        {
            // Packets that arrive before the first read need their destination too.
            _udp.SetSocketOption(SocketOptionLevel.IP, SocketOptionName.PacketInformation, true);
            if (local.AddressFamily == AddressFamily.InterNetworkV6)
            {
                _udp.SetSocketOption(SocketOptionLevel.IPv6, SocketOptionName.PacketInformation, true);
            }
        }

        _udp.Bind(_tcp.LocalEndPoint!);
    }

    /// <summary>Answers UDP packets on the receiving thread, so that a backlog is handled without waking another thread.</summary>
    private async Task ServeUdpAsync(Socket socket)
    {
        var (packet, answer) =
            (GC.AllocateUninitializedArray<byte>(ushort.MaxValue, pinned: true), GC.AllocateUninitializedArray<byte>(ushort.MaxValue, pinned: true));
        var (client, local) = (new SocketAddress(socket.AddressFamily), (IPEndPoint)socket.LocalEndPoint!);
        var setsSource = ReplySource.IsNeeded(local.Address);
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                var (received, source) = (0, (IPAddress?)null);
                if (setsSource)
                {
                    var message = await socket.ReceiveMessageFromAsync(packet, SocketFlags.None, local, CancellationToken.None).ConfigureAwait(false);
                    (received, client, source) = (message.ReceivedBytes, message.RemoteEndPoint.Serialize(), message.PacketInformation.Address);
                }
                else
                {
                    received = await socket.ReceiveFromAsync(packet, SocketFlags.None, client, CancellationToken.None).ConfigureAwait(false);
                }

                var length = Answer(packet.AsSpan(0, received), answer, isTcp: false, out var alias);
                if (length == DnsResponder.Forward || alias is not null)
                {
                    _ = ForwardAsync(socket, packet[..received], alias, Copy(client), source);
                }
                else if (length > 0)
                {
                    ReplySource.Send(socket, answer.AsSpan(0, length), client, source);
                }
            }
            catch (ObjectDisposedException) when (_stopping.IsCancellationRequested)
            {
                return;
            }
            catch (SocketException failed) when (!_stopping.IsCancellationRequested)
            {
                log.DnsPacketFailed(failed.Message);           // one unreachable client must not stop the server
            }
            catch (SocketException)
            {
                return;
            }
        }
    }

    private async Task ForwardAsync(Socket socket, byte[] packet, ExternalAlias? alias, SocketAddress client, IPAddress? source)
    {
        try
        {
            var answer = await AskForwarderAsync(packet, alias, isTcp: false, _stopping.Token).ConfigureAwait(false);
            ReplySource.Send(socket, answer, client, source);
        }
        catch (Exception gone) when (gone is SocketException or ObjectDisposedException or OperationCanceledException)
        {
            log.DnsPacketFailed(gone.Message);
        }
    }

    private Task<byte[]> AskForwarderAsync(byte[] packet, ExternalAlias? alias, bool isTcp, CancellationToken cancel) =>
        alias is null ? forwarder!.AskAsync(packet, isTcp, cancel) : forwarder!.CompleteAsync(packet, alias, isTcp, cancel);

    private async Task AcceptAsync(Socket socket)
    {
        while (!_stopping.IsCancellationRequested)
        {
            try
            {
                Admit(await socket.AcceptAsync(_stopping.Token).ConfigureAwait(false));
            }
            catch (OperationCanceledException)
            {
                return;
            }
            catch (ObjectDisposedException)
            {
                return;
            }
            catch (SocketException failed)
            {
                log.DnsPacketFailed(failed.Message);
                // For example, out of file handles.
                await Task.Delay(TimeSpan.FromMilliseconds(100), clock, _stopping.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    /// <summary>Serves a connection, or closes it at once if its address has too many, so that no other client waits behind it.</summary>
    private void Admit(Socket client)
    {
        var remote = (IPEndPoint)client.RemoteEndPoint!;
        if (_connections.TryTake(remote.Address))
        {
            _ = ServeAsync(client, remote.Address);
            return;
        }

        client.Dispose();
        if (_refusals.TryTake(out var unlogged))
        {
            log.TooManyDnsConnections($"{remote}", MaxConnections, unlogged + 1);
        }
    }

    /// <summary>Answers the length-prefixed queries of a TCP connection in order.</summary>
    private async Task ServeAsync(Socket client, IPAddress remote)
    {
        using var connection = client;
        var (packet, answer) = (Array.Empty<byte>(), Array.Empty<byte>());
        var length = new byte[2];
        try
        {
            while (true)
            {
                using var idle = new CancellationTokenSource(_idle, clock);
                using var end = CancellationTokenSource.CreateLinkedTokenSource(idle.Token, _stopping.Token);
                if (!await ReadAsync(connection, length, end.Token).ConfigureAwait(false))
                {
                    return;
                }

                packet = new byte[BinaryPrimitives.ReadUInt16BigEndian(length)];
                if (!await ReadAsync(connection, packet, end.Token).ConfigureAwait(false))
                {
                    return;
                }

                answer = answer.Length == 0 ? new byte[2 + ushort.MaxValue] : answer;
                var written = Answer(packet, answer.AsSpan(2), isTcp: true, out var alias);
                if (written == DnsResponder.Forward || alias is not null)
                {
                    var other = await AskForwarderAsync(packet, alias, isTcp: true, end.Token).ConfigureAwait(false);
                    other.CopyTo(answer, 2);
                    written = other.Length;
                }

                if (written == 0)
                {
                    return;
                }

                BinaryPrimitives.WriteUInt16BigEndian(answer, (ushort)written);
                for (var sent = 0; sent < written + 2;)
                {
                    sent += await connection.SendAsync(answer.AsMemory(sent, written + 2 - sent), end.Token).ConfigureAwait(false);
                }
            }
        }
        catch (Exception gone) when (gone is SocketException or OperationCanceledException)
        {
            log.DnsPacketFailed(gone.Message);
        }
        finally
        {
            _connections.Release(remote);
        }
    }

    /// <summary>Answers a packet. An error affects only this packet: it gets a failure response if the store cannot be read, and otherwise none.</summary>
    /// <remarks>The alias is set if the forwarder must complete the answer.</remarks>
    private int Answer(ReadOnlySpan<byte> packet, Span<byte> answer, bool isTcp, out ExternalAlias? alias)
    {
        alias = null;
        try
        {
            var length = responder.Answer(packet, answer, isTcp, out var external);
            alias = external > 0 && forwarder is not null ? new ExternalAlias(answer[..length].ToArray(), external) : null;
            return length;
        }
        catch (Exception failed) when (failed is not OutOfMemoryException)
        {
            log.DnsAnswerFailed(failed);
            return failed is IOException ? DnsResponder.Fail(packet, answer) : 0;
        }
    }

    /// <returns>Whether the buffer is full; false at the connection's end.</returns>
    private static async Task<bool> ReadAsync(Socket connection, Memory<byte> buffer, CancellationToken cancel)
    {
        while (!buffer.IsEmpty)
        {
            var read = await connection.ReceiveAsync(buffer, cancel).ConfigureAwait(false);
            if (read == 0)
            {
                return false;
            }

            buffer = buffer[read..];
        }

        return true;
    }

    private static SocketAddress Copy(SocketAddress address)
    {
        var copy = new SocketAddress(address.Family, address.Size);
        address.Buffer[..address.Size].CopyTo(copy.Buffer);
        return copy;
    }
}
