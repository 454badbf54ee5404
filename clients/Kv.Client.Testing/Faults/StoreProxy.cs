using System.Net;
using System.Net.Sockets;

namespace Kv.Client.Testing.Faults;

/// <summary>A node's own address of the store. It forwards connections over the node's link of the <see cref="TestNetwork"/>.</summary>
internal sealed class StoreProxy : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _ended = new();
    private readonly Uri _store;
    private readonly TestNetwork _network;
    private readonly int _node;
    private readonly Task _accepting;

    /// <summary>Starts to listen.</summary>
    public StoreProxy(Uri store, TestNetwork network, int node)
    {
        (_store, _network, _node) = (store, network, node);
        _listener.Start();
        Url = $"http://{_listener.LocalEndpoint}";
        _accepting = AcceptAsync();
    }

    /// <summary>The client URL for the node.</summary>
    public string Url { get; }

    /// <summary>Closes the listener and all connections.</summary>
    public async ValueTask DisposeAsync()
    {
        await _ended.CancelAsync().ConfigureAwait(false);
        await _accepting.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _listener.Dispose();
    }

    private async Task AcceptAsync()
    {
        while (true)
        {
            _ = ForwardAsync(await _listener.AcceptSocketAsync(_ended.Token).ConfigureAwait(false));
        }
    }

    private async Task ForwardAsync(Socket accepted)
    {
        accepted.NoDelay = true;
        using var client = new NetworkStream(accepted, ownsSocket: true);
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await _network.PassAsync(_node, TestNetwork.Store, _ended.Token).ConfigureAwait(false);
            await socket.ConnectAsync(_store.Host, _store.Port, _ended.Token).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is IOException or SocketException or OperationCanceledException)
        {
            socket.Dispose();                                  // the client sees its connection close
            return;
        }

        using var store = new LinkStream(new NetworkStream(socket, ownsSocket: true), _network, _node, TestNetwork.Store);
        await Task.WhenAny(CopyAsync(client, store), CopyAsync(store, client)).ConfigureAwait(false);
    }

    /// <summary>Copies until either stream ends or fails.</summary>
    private async Task CopyAsync(Stream from, Stream to) => await from.CopyToAsync(to, _ended.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
}
