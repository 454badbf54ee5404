using Kv.Gateway.Config;
using Microsoft.AspNetCore.Connections;

namespace Kv.Gateway.Kestrel;

/// <summary>A set of addresses and the handler that serves them. An <c>https</c> or <c>unixs</c> URL gets TLS with the client port's certificate.</summary>
internal sealed class Listener
{
    private Listener(IReadOnlyList<KvUrl> urls, ListenerRole role) => (Urls, Role) = (urls, role);

    public IReadOnlyList<KvUrl> Urls { get; }

    public ListenerRole Role { get; }

    /// <summary>The HOCON key that enables a protocol which cannot work without this listener; null for the client port and for metrics.</summary>
    public string? RequiredBy { get; private init; }

    /// <summary>Serves HTTP requests; null where the client port's pipeline does.</summary>
    public RequestDelegate? Requests { get; private init; }

    /// <summary>Serves the connections of a <see cref="ListenerRole.Tcp"/> listener.</summary>
    public ConnectionDelegate? Connections { get; private init; }

    /// <summary>Creates a listener of the client port, which the protocols share.</summary>
    public static Listener Client(IReadOnlyList<KvUrl> urls, ListenerRole role) => new(urls, role);

    /// <summary>Creates a listener for monitoring.</summary>
    public static Listener Metrics(IReadOnlyList<KvUrl> urls, RequestDelegate serve) => new(urls, ListenerRole.Metrics) { Requests = serve };

    /// <summary>Creates a listener for one protocol's HTTP API.</summary>
    public static Listener Http(string requiredBy, IReadOnlyList<KvUrl> urls, RequestDelegate serve) =>
        new(urls, ListenerRole.Http) { RequiredBy = requiredBy, Requests = serve };

    /// <summary>Creates a listener that hands over each connection's byte stream. The connection closes when <paramref name="serve"/> completes.</summary>
    /// <remarks><paramref name="serve"/> may run on the thread that polls the sockets, so it must not block.</remarks>
    public static Listener Tcp(string requiredBy, IReadOnlyList<KvUrl> urls, ConnectionDelegate serve) =>
        new(urls, ListenerRole.Tcp) { RequiredBy = requiredBy, Connections = serve };
}
