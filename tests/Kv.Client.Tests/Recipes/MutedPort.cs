using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.RegularExpressions;

namespace Kv.Client.Tests.Recipes;

/// <summary>A proxy that passes on all requests, but drops the answers from the first request that matches a pattern until <see cref="Reset"/>.</summary>
internal sealed class MutedPort : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly CancellationTokenSource _stop = new();
    private readonly CancellationTokenSource _reset = new();
    private readonly int _target;
    private readonly Regex _trigger;
    private readonly Task _accepting;
    private volatile bool _isMuted;

    /// <summary>Starts listening.</summary>
    public MutedPort(string targetUrl, Regex trigger)
    {
        (_target, _trigger) = (new Uri(targetUrl).Port, trigger);
        _listener.Start();
        _accepting = AcceptAsync();
    }

    /// <summary>Address for clients.</summary>
    public string Url => $"http://{_listener.LocalEndpoint}";

    /// <summary>Closes the open connections. Later connections lose nothing.</summary>
    public void Reset() => _reset.Cancel();

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        Reset();
        await _stop.CancelAsync();
        await _accepting;
        _listener.Dispose();
        _reset.Dispose();
        _stop.Dispose();
    }

    private async Task AcceptAsync()
    {
        var open = new List<Task>();
        try
        {
            while (true)
            {
                open.Add(ServeAsync(await _listener.AcceptTcpClientAsync(_stop.Token)));
            }
        }
        catch (OperationCanceledException)
        {
            await Task.WhenAll(open);
        }
    }

    private async Task ServeAsync(TcpClient accepted)
    {
        using var client = accepted;
        using var server = new TcpClient();
        var isFaulty = !_reset.IsCancellationRequested;
        var end = isFaulty ? _reset.Token : _stop.Token;
        await server.ConnectAsync(IPAddress.Loopback, _target);
        await Task.WhenAny(
            CopyAsync(client.GetStream(), server.GetStream(), Inspect, end),
            CopyAsync(server.GetStream(), client.GetStream(), _ => !(isFaulty && _isMuted), end));

        bool Inspect(ReadOnlyMemory<byte> request)
        {
            _isMuted |= _trigger.IsMatch(Encoding.Latin1.GetString(request.Span));
            return true;
        }
    }

    private static async Task CopyAsync(NetworkStream from, NetworkStream to, Func<ReadOnlyMemory<byte>, bool> passes, CancellationToken end)
    {
        var buffer = new byte[1 << 16];
        try
        {
            while (await from.ReadAsync(buffer, end) is > 0 and var count)
            {
                if (passes(buffer.AsMemory(0, count)))
                {
                    await to.WriteAsync(buffer.AsMemory(0, count), end);
                }
            }
        }
        catch (Exception closed) when (closed is IOException or OperationCanceledException or ObjectDisposedException)
        {
            // The caller closes both sides.
        }
    }
}
