using System.Net;
using System.Net.Sockets;
using System.Threading.Channels;

namespace Kv.Testing.Network;

/// <summary>One connection through a <see cref="TcpProxy"/>. The order of its bytes never changes.</summary>
internal sealed class ProxyConnection(Socket client) : IDisposable
{
    private const int ChunkBytes = 16 * 1024;
    private const int ChunksUnderWay = 64;                     // 1 MiB each way; then the sender's own window closes

    private readonly Socket _server = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);

    // Never disposed, so that a closed connection can still be reset. It has no timer and no linked token.
    private readonly CancellationTokenSource _reset = new();

    /// <summary>The client's port.</summary>
    public int SourcePort { get; } = ((IPEndPoint)client.RemoteEndPoint!).Port;

    /// <summary>Forwards data until both sides have closed, or the connection is reset.</summary>
    public async Task ForwardAsync(int targetPort, ProxyRoute route)
    {
        if (route.IsRefused)
        {
            Reset();
            return;
        }

        await ResetOnFailureAsync(async () =>
        {
            client.NoDelay = true;
            _server.NoDelay = true;
            await _server.ConnectAsync(IPAddress.Loopback, targetPort, _reset.Token);
        });
        var both = Task.WhenAll(PumpAsync(client, _server, route.Requests), PumpAsync(_server, client, route.Responses));
        while (!both.IsCompleted)
        {
            var changed = Task.WhenAny(route.Requests.Changed, route.Responses.Changed);       // taken before the check, so that no change is missed
            if (route.IsRefused)
            {
                Reset();
            }

            await Task.WhenAny(both, changed);
        }

        await both;
    }

    /// <summary>Stops forwarding at once. Both sides then get a reset instead of an orderly end.</summary>
    public void Reset() => _reset.Cancel();

    /// <inheritdoc/>
    public void Dispose()
    {
        foreach (var socket in (Socket[])[client, _server])
        {
            if (_reset.IsCancellationRequested)
            {
                socket.Close(timeout: 0);
            }

            socket.Dispose();
        }
    }

    private Task PumpAsync(Socket from, Socket to, LinkState link)
    {
        var chunks = Channel.CreateBounded<Chunk>(ChunksUnderWay);
        return Task.WhenAll(ResetOnFailureAsync(() => ReadAsync(from, link, chunks.Writer)), ResetOnFailureAsync(() => WriteAsync(to, link, chunks.Reader)));
    }

    private async Task ReadAsync(Socket from, LinkState link, ChannelWriter<Chunk> chunks)
    {
        var buffer = new byte[ChunkBytes];
        int count;
        do
        {
            count = await from.ReceiveAsync(buffer, _reset.Token);
            var due = Environment.TickCount64 + (long)link.Delay.TotalMilliseconds;
            await chunks.WriteAsync(new Chunk(buffer[..count], due), _reset.Token);
        }
        while (count > 0);
    }

    private async Task WriteAsync(Socket to, LinkState link, ChannelReader<Chunk> chunks)
    {
        while (true)
        {
            var chunk = await chunks.ReadAsync(_reset.Token);
            var waitMs = chunk.Due - Environment.TickCount64;
            if (waitMs > 0)
            {
                await Task.Delay((int)waitMs, _reset.Token);
            }

            await link.PassAsync(_reset.Token);
            if (chunk.Bytes.Length == 0)
            {
                to.Shutdown(SocketShutdown.Send);
                return;
            }

            var fate = link.Inspect(chunk.Bytes);
            if (fate == ChunkFate.Reset)
            {
                Reset();
            }
            else if (fate == ChunkFate.Pass)
            {
                await to.SendAsync(chunk.Bytes, _reset.Token);
            }
        }
    }

    /// <summary>Runs a step. If one side has gone, the other side is reset.</summary>
    private async Task ResetOnFailureAsync(Func<Task> step)
    {
        try
        {
            await step();
        }
        catch (Exception gone) when (gone is SocketException or OperationCanceledException)
        {
            Reset();
        }
    }

    /// <summary>The bytes of one read, or none at the end of the stream, and the tick count at which they may be forwarded.</summary>
    private readonly record struct Chunk(byte[] Bytes, long Due);
}
