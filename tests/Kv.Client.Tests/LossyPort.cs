using System.Net;
using System.Net.Sockets;

namespace Kv.Client.Tests;

/// <summary>A proxy that occasionally drops a response by closing the connection instead of forwarding it.</summary>
internal sealed class LossyPort : IAsyncDisposable
{
    /// <summary>A fast server's answers to several calls arrive together and count as one.</summary>
    private const int AnswersForOneLoss = 10;

    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _stop = new();
    private readonly int _target;
    private readonly Random _random;
    private readonly Task _accepting;
    private int _losses;

    /// <summary>Starts listening.</summary>
    public LossyPort(string targetUrl, int seed)
    {
        (_target, _random) = (new Uri(targetUrl).Port, new Random(seed));
        _listener.Start();
        _accepting = AcceptAsync();
    }

    /// <summary>Address for clients.</summary>
    public string Url => $"http://{_listener.LocalEndpoint}";

    /// <summary>Number of connections that ended with an answer lost.</summary>
    public int Losses => Volatile.Read(ref _losses);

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
        var open = new List<Task>();
        while (!_stop.IsCancellationRequested)
        {
            try
            {
                open.Add(ServeAsync(await _listener.AcceptTcpClientAsync(_stop.Token)));
            }
            catch (OperationCanceledException)
            {
                await Task.WhenAll(open);
            }
        }
    }

    private async Task ServeAsync(TcpClient client)
    {
        using var server = new TcpClient();
        using (client)
        {
            try
            {
                client.NoDelay = server.NoDelay = true;
                await server.ConnectAsync(IPAddress.Loopback, _target, _stop.Token);
                var requests = client.GetStream().CopyToAsync(server.GetStream(), _stop.Token);
                await PassAnswersAsync(server.GetStream(), client.GetStream());
                server.Close();
                client.Close();
                await requests;
            }
            catch (Exception end) when (end is IOException or SocketException or OperationCanceledException or ObjectDisposedException)
            {
                // One side has closed, which ends the other side too.
            }
        }
    }

    private async Task PassAnswersAsync(NetworkStream from, NetworkStream to)
    {
        var buffer = new byte[1 << 16];
        while (await from.ReadAsync(buffer, _stop.Token) is > 0 and var count)
        {
            lock (_random)
            {
                if (_random.Next(AnswersForOneLoss) == 0)
                {
                    _losses++;
                    return;
                }
            }

            await to.WriteAsync(buffer.AsMemory(0, count), _stop.Token);
        }
    }
}
