using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Kv.Testing.Processes;

namespace Kv.Testing.Network;

/// <summary>Forwards TCP connections to a loopback port, and holds, delays, drops or resets their data as their links say.</summary>
/// <example><code>
/// await using var proxy = new TcpProxy(server.Port);
/// using (proxy.Hold()) { /* requests to proxy.Url get no answer */ }
/// </code></example>
internal sealed class TcpProxy : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, FreePorts.Next());
    private readonly ConcurrentDictionary<ProxyConnection, Task> _connections = [];
    private readonly CancellationTokenSource _stop = new();
    private readonly Func<int, int, ProxyRoute?>? _findRoute;
    private readonly int _target;
    private readonly Task _accepting;

    /// <summary>Listens at once, on a free port.</summary>
    /// <param name="target">The server's port.</param>
    /// <param name="findRoute">
    /// Chooses a connection's links by its source and destination port, or returns null to close it. It may block. By default all connections use
    /// <see cref="Requests"/> and <see cref="Responses"/>.
    /// </param>
    public TcpProxy(int target, Func<int, int, ProxyRoute?>? findRoute = null)
    {
        _target = target;
        _findRoute = findRoute;
        _listener.Start();
        Port = ((IPEndPoint)_listener.LocalEndpoint).Port;
        _accepting = AcceptAsync();
    }

    /// <summary>Listens at once, in front of the server with a loopback URL.</summary>
    public TcpProxy(string targetUrl)
        : this(new Uri(targetUrl).Port)
    {
    }

    /// <summary>The port for clients.</summary>
    public int Port { get; }

    /// <summary>The address for HTTP clients.</summary>
    public string Url => $"http://127.0.0.1:{Port}";

    /// <summary>The link from the clients to the server.</summary>
    public LinkState Requests { get; } = new();

    /// <summary>The link from the server to the clients.</summary>
    public LinkState Responses { get; } = new();

    /// <summary>Holds the data in both directions until the result is disposed. Connections stay open.</summary>
    public IDisposable Hold() => LinkState.HoldAll([Requests, Responses]);

    /// <summary>Resets the open connections. None of them forwards another byte.</summary>
    public void ResetConnections()
    {
        foreach (var connection in _connections.Keys)
        {
            connection.Reset();
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _accepting;
        _listener.Dispose();
        _stop.Dispose();
    }

    private async Task AcceptAsync()
    {
        try
        {
            while (true)
            {
                var connection = new ProxyConnection(await _listener.AcceptSocketAsync(_stop.Token));

                // Forwarding begins after the connection is listed. Otherwise a reset could miss a connection that the target has already seen.
                var listed = new TaskCompletionSource();
                _connections[connection] = ServeAsync(connection, listed.Task);
                listed.SetResult();
                foreach (var (closed, _) in _connections.Where(static each => each.Value.IsCompletedSuccessfully))
                {
                    _connections.TryRemove(closed, out _);
                }
            }
        }
        catch (OperationCanceledException)
        {
            ResetConnections();
            await Task.WhenAll(_connections.Values);
        }
    }

    private async Task ServeAsync(ProxyConnection connection, Task listed)
    {
        await listed;
        using (connection)
        {
            if (await RouteAsync(connection.SourcePort) is { } route)
            {
                await connection.ForwardAsync(_target, route);
            }
        }
    }

    private Task<ProxyRoute?> RouteAsync(int sourcePort)
    {
        if (_findRoute is null)
        {
            return Task.FromResult<ProxyRoute?>(new ProxyRoute(Requests, Responses));
        }

        // The search blocks, for long on a busy machine. On the thread pool it would hold up the data of healthy links.
        return Task.Factory.StartNew(() => _findRoute(sourcePort, Port), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
    }
}
