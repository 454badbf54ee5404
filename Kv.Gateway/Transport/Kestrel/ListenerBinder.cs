using System.Net;
using System.Net.Sockets;
using Kv.Gateway.Config;
using Kv.Gateway.Http2;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;

namespace Kv.Gateway.Kestrel;

/// <summary>Adds listeners to Kestrel, each with the connection middleware that its role needs.</summary>
/// <param name="kestrel">Binds the sockets in the order in which they are added.</param>
/// <param name="tls">Null when no URL uses TLS.</param>
/// <param name="memory">Counts the responses that clients have not read.</param>
/// <param name="serveHttp2">Middleware for the connections that speak HTTP/2.</param>
internal sealed class ListenerBinder(
    KestrelServerOptions kestrel, ClientTls? tls, ResponseMemory memory, ConnectionLimit connections, Func<ConnectionDelegate, ConnectionDelegate> serveHttp2)
{
    /// <summary>How far HTTP/1.1 connections are read ahead; null if the sockets do that.</summary>
    public long? Http1ReadAheadBytes { get; init; }

    /// <summary>Adds one socket for each address. Two URLs that differ only in their scheme share a socket.</summary>
    public void Add(Listener listener)
    {
        foreach (var socket in listener.Urls.GroupBy(static url => (url.IsUnix, url.HostPort)))
        {
            KvUrl[] urls = [.. socket];
            Listen(urls[0], listen => Configure(listen, listener, urls));
        }
    }

    private void Listen(KvUrl url, Action<ListenOptions> configure)
    {
        if (url.IsUnix)
        {
            kestrel.Listen(new UnixDomainSocketEndPoint(url.Host), configure);     // ListenUnixSocket rejects relative paths
        }
        else if (url.Address is { } address)
        {
            kestrel.Listen(new IPEndPoint(address, url.Port), configure);
        }
        else if (url.Port == 0)
        {
            kestrel.Listen(new IPEndPoint(IPAddress.Loopback, 0), configure);      // the two loopback addresses would get different ports
        }
        else
        {
            kestrel.ListenLocalhost(url.Port, configure);
        }
    }

    private void Configure(ListenOptions listen, Listener listener, KvUrl[] urls)
    {
        var (role, isTls, clock) = (listener.Role, urls.Any(static url => url.IsTls), TimeProvider.System);
        listen.Protocols = HttpProtocols.Http1AndHttp2;        // ProtocolSniffer chooses
        listen.Use(next => connections.Use(next, role, isTls));
        if (role != ListenerRole.All)
        {
            listen.Use(next => ListenerRoleMiddleware.Tag(next, listener));
        }

        if (isTls)
        {
            var handshake = tls!.HandshakeFor(role);
            listen.Use(next => urls.Length == 1 ? handshake.Use(next) : TlsSniffer.Use(handshake.Use(next), next, clock));
        }

        if (listener.Connections is { } serve)
        {
            listen.Use(_ => serve);
            return;
        }

        if (isTls || role is ListenerRole.All or ListenerRole.Grpc)
        {
            listen.Use(next => ProtocolSniffer.Use(next, serveHttp2(next), clock));
        }

        listen.Use(next => connection =>
        {
            ClientMemory.Of(connection, memory, clock).CloseOnStall();
            return next(connection);
        });
        if (Http1ReadAheadBytes is { } bytes)
        {
            listen.Use(next => Http1ReadAhead.Use(next, bytes));
        }
    }
}
