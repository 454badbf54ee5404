using System.Net;
using System.Net.Sockets;
using Kv.Gateway.Config;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace Kv.Gateway.Kestrel;

/// <summary>Creates the sockets of listeners, Unix sockets too, with <c>--socket-reuse-port</c> and <c>--socket-reuse-address</c>.</summary>
/// <param name="ReusesPort">Whether other processes with the same setting may listen on the port too; the system then spreads connections over them.</param>
/// <param name="ReusesAddress">Whether an address may be bound that connections in TIME_WAIT still have.</param>
internal sealed record ListenSockets(bool ReusesPort, bool ReusesAddress)
{
    /// <summary>Silence after which the system asks whether a client is there, and the time between questions: etcd's. Nine without an answer end the connection.</summary>
    private const int KeepAliveSeconds = 30;

    /// <summary>Whether the machine has IPv6.</summary>
    public bool HasIPv6 { get; init; } = Socket.OSSupportsIPv6;

    /// <summary>Ports on which the member also listens at an IPv6 address. There <c>0.0.0.0</c> is IPv4 only, so that both can be bound.</summary>
    public IReadOnlyList<int> IPv6Ports { get; init; } = [];

    /// <summary>Creates the factory for all listeners of a member.</summary>
    public static ListenSockets Of(KvServerOptions options) => new(options.ReusePort, options.ReuseAddress)
    {
        IPv6Ports =
        [
            .. options.ClientListeners.Concat(options.ListenMetricsUrls).Concat(options.ListenPeerUrls)
                .Where(static url => url.Port != 0 && url.Address?.AddressFamily == AddressFamily.InterNetworkV6)
                .Select(static url => url.Port),
        ],
    };

    /// <summary>Creates a bound socket. Its connections end when the other side has vanished: accepted sockets inherit the system's keep-alive.</summary>
    /// <exception cref="SocketException">It cannot be bound, or the system has no such option.</exception>
    public Socket Bind(EndPoint endpoint)
    {
        if (endpoint is UnixDomainSocketEndPoint file)
        {
            File.Delete(file.ToString());                      // what an earlier run left, as etcd does; the data directory is this run's alone by now
        }

        if (endpoint is IPEndPoint asked && !(asked.AddressFamily == AddressFamily.InterNetwork && IPv6Ports.Contains(asked.Port)))
        {
            endpoint = DualStack.ToBind(asked, HasIPv6);
        }

        var socket = endpoint is IPEndPoint address && (ReusesPort || ReusesAddress) ? BindShared(address) : SocketTransportOptions.CreateDefaultBoundListenSocket(endpoint);
        if (endpoint is IPEndPoint)
        {
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, KeepAliveSeconds);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, KeepAliveSeconds);
        }

        return socket;
    }

    /// <summary>Checks whether another process listens on the address; it is not kept.</summary>
    public bool IsTaken(IPEndPoint endpoint)
    {
        try
        {
            Bind(endpoint).Dispose();
            return false;
        }
        catch (SocketException failure)
        {
            return failure.SocketErrorCode == SocketError.AddressAlreadyInUse;         // anything else is reported by the listener itself
        }
    }

    private Socket BindShared(IPEndPoint address)
    {
        var socket = DualStack.CreateSocket(address, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            // .NET's own ReuseAddress sets neither of the two alone.
            var (level, port, reuse) = OperatingSystem.IsLinux() ? (1, 15, 2) : (0xffff, 0x200, 4);
            if (ReusesPort)
            {
                socket.SetRawSocketOption(level, port, BitConverter.GetBytes(1));
            }

            if (ReusesAddress)
            {
                socket.SetRawSocketOption(level, reuse, BitConverter.GetBytes(1));
            }

            socket.Bind(address);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
