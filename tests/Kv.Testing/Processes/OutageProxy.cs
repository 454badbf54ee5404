using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;

namespace Kv.Testing.Processes;

/// <summary>Forwards TCP connections to a loopback port, until it is told to hang or to refuse.</summary>
internal sealed class OutageProxy : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, FreePorts.Next());
    private readonly ConcurrentDictionary<Socket, bool> _clients = [];
    private readonly CancellationTokenSource _stop = new();
    private readonly int _target;
    private readonly Task _accepting;
    private volatile TaskCompletionSource? _hang;
    private volatile bool _refuses;
    private long _bytesReceived;

    public OutageProxy(int target)
    {
        _target = target;
        _listener.Start();
        _accepting = AcceptAsync();
    }

    /// <summary>The port for clients.</summary>
    public int Port => ((IPEndPoint)_listener.LocalEndpoint).Port;

    /// <summary>The bytes that clients have sent through the proxy.</summary>
    public long BytesReceived => Interlocked.Read(ref _bytesReceived);

    /// <summary>Stops forwarding in both directions, and keeps the connections open.</summary>
    public void Hang() => _hang ??= new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Resets all open and new connections.</summary>
    public void Refuse()
    {
        _refuses = true;
        foreach (var client in _clients.Keys)
        {
            client.Close(timeout: 0);
        }
    }

    /// <summary>Ends an outage. Data that waited during a hang is delivered.</summary>
    public void Resume()
    {
        _refuses = false;
        var hang = _hang;
        _hang = null;
        hang?.SetResult();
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
        List<Task> connections = [];
        try
        {
            while (true)
            {
                connections.Add(ForwardAsync(await _listener.AcceptSocketAsync(_stop.Token)));
                connections.RemoveAll(static connection => connection.IsCompletedSuccessfully);
            }
        }
        catch (OperationCanceledException)
        {
            await Task.WhenAll(connections);
        }
    }

    private async Task ForwardAsync(Socket client)
    {
        using var server = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        _clients[client] = true;
        try
        {
            if (!_refuses)
            {
                client.NoDelay = true;
                await server.ConnectAsync(IPAddress.Loopback, _target, _stop.Token);
                await await Task.WhenAny(CopyAsync(client, server, isCounted: true), CopyAsync(server, client, isCounted: false));
                client.Dispose();
            }
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException or OperationCanceledException)
        {
            return;                                            // one side has gone, so the client is reset
        }
        finally
        {
            _clients.TryRemove(client, out _);
            client.Close(timeout: 0);
        }
    }

    private async Task CopyAsync(Socket from, Socket to, bool isCounted)
    {
        var buffer = new byte[64 << 10];
        while (await from.ReceiveAsync(buffer, _stop.Token) is var count and > 0)
        {
            await (_hang?.Task ?? Task.CompletedTask).WaitAsync(_stop.Token);
            Interlocked.Add(ref _bytesReceived, isCounted ? count : 0);
            await to.SendAsync(buffer.AsMemory(0, count), _stop.Token);
        }
    }
}
