using System.Net;
using System.Net.Sockets;
using Kv.Gateway.Config;
using Kv.Gateway.Platform;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace Kv.Gateway.Kestrel;

/// <summary>Creates TCP and Unix listening sockets, and applies <c>--socket-reuse-port</c> and <c>--socket-reuse-address</c>.</summary>
/// <param name="ReusesPort">Whether other processes with this setting may listen on the same port and share its connections.</param>
/// <param name="ReusesAddress">Whether an address may be bound while it still has connections in TIME_WAIT.</param>
internal sealed record ListenSockets(bool ReusesPort, bool ReusesAddress)
{
    /// <summary>The TCP keep-alive idle time and probe interval, as in etcd. Nine unanswered probes close the connection.</summary>
    private const int KeepAliveSeconds = 30;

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

    /// <summary>Creates a bound socket. Accepted sockets inherit its TCP keep-alive, which detects clients that have vanished.</summary>
    /// <exception cref="SocketException">It cannot be bound, or the system has no such option.</exception>
    public Socket Bind(EndPoint endpoint)
    {
        if (endpoint is UnixDomainSocketEndPoint file)
        {
            File.Delete(file.ToString());                      // a stale socket file, as in etcd; this process already holds the data directory's lock
        }

        if (endpoint is IPEndPoint asked && !(asked.AddressFamily == AddressFamily.InterNetwork && IPv6Ports.Contains(asked.Port)))
        {
            endpoint = DualStack.ToBind(asked, HasIPv6);
        }

        var socket = endpoint is IPEndPoint address && (ReusesPort || ReusesAddress)
            ? BindShared(address)
            : SocketTransportOptions.CreateDefaultBoundListenSocket(endpoint);

        // macOS does not pass the timers on, and is reported to close the listener itself when they expire.
        if (endpoint is IPEndPoint && !OperatingSystem.IsMacOS())
        {
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveTime, KeepAliveSeconds);
            socket.SetSocketOption(SocketOptionLevel.Tcp, SocketOptionName.TcpKeepAliveInterval, KeepAliveSeconds);
        }

        return socket;
    }

    /// <summary>Checks whether another process listens on the address, by binding and releasing it.</summary>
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
            SocketReuse.Allow(socket, ReusesPort, ReusesAddress);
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
