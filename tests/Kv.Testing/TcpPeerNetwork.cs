using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Kv.Actors.Model;
using Kv.Actors.Remoting;

namespace Kv.Testing;

/// <summary>An <see cref="IPeerNetwork"/> over plain TCP on loopback, for nodes without a web server.</summary>
/// <remarks>
/// A stream begins with a header line of seven numbers. The answer is an empty line, or the reason for refusing the stream. All frames have checksums.
/// </remarks>
[EditorBrowsable(EditorBrowsableState.Never)]
public sealed class TcpPeerNetwork(IReadOnlyList<string> urls) : IPeerNetwork
{
    private readonly CancellationTokenSource _stop = new();
    private readonly List<TcpListener> _listeners = [];
    private readonly List<Task> _accepting = [];

    /// <inheritdoc/>
    public Task ListenAsync(IPeerStreamServer streams)
    {
        foreach (var url in urls)
        {
            var listener = new TcpListener(IPAddress.Loopback, new Uri(url).Port);
            listener.Start();
            _listeners.Add(listener);
            _accepting.Add(AcceptAsync(listener, streams));
        }

        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public async Task<Stream> ConnectAsync(string url, PeerStreamHead head, CancellationToken cancel)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(IPAddress.Loopback, new Uri(url).Port, cancel);
            var stream = new NetworkStream(socket, ownsSocket: true);
            await stream.WriteAsync(
                System.Text.Encoding.ASCII.GetBytes(
                    FormattableString.Invariant(
                        $"{(int)head.Kind} {head.Cluster.Value} {head.From.Value} {head.To.Value} {head.Incarnation} {head.Lineage} {head.LineageBasis}\n")),
                cancel);
            return await LineAsync(stream, cancel) is { Length: > 0 } wrong ? throw new IOException(wrong) : WithChecksums(stream);
        }
        catch (SocketException refused)
        {
            socket.Dispose();
            throw new IOException(refused.Message, refused);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        _listeners.ForEach(static listener => listener.Stop());
        await Task.WhenAll(_accepting);
        _stop.Dispose();
    }

    private async Task AcceptAsync(TcpListener listener, IPeerStreamServer streams)
    {
        var open = new List<Task>();
        try
        {
            while (true)
            {
                open.Add(ServeAsync(await listener.AcceptSocketAsync(_stop.Token), streams));
                open.RemoveAll(static stream => stream.IsCompleted);
            }
        }
        catch (Exception stopped) when (stopped is OperationCanceledException or SocketException or InvalidOperationException && _stop.IsCancellationRequested)
        {
            await Task.WhenAll(open);
        }
    }

    private async Task ServeAsync(Socket socket, IPeerStreamServer streams)
    {
        socket.NoDelay = true;
        await using var stream = new NetworkStream(socket, ownsSocket: true);
        try
        {
            var numbers = (await LineAsync(stream, _stop.Token)).Split(' ')
                .Select(static number => ulong.Parse(number, CultureInfo.InvariantCulture)).ToArray();
            var head = new PeerStreamHead((PeerStreamKind)numbers[0], new ClusterId(numbers[1]), new NodeId(numbers[2]), new NodeId(numbers[3]))
            {
                Incarnation = numbers[4],
                Lineage = numbers[5],
                LineageBasis = numbers[6],
                Remote = (socket.RemoteEndPoint as IPEndPoint)?.Address,
            };
            var wrong = streams.WhyNot(head);
            await stream.WriteAsync(System.Text.Encoding.ASCII.GetBytes(wrong + "\n"), _stop.Token);
            if (wrong is null)
            {
                await streams.ServeAsync(head, WithChecksums(stream), $"{socket.RemoteEndPoint}", _stop.Token);
            }
        }
        catch (Exception ended) when (ended is IOException or OperationCanceledException)
        {
            // The other side went away, or this network is disposed of.
        }
    }

    private static ChecksummedStream WithChecksums(NetworkStream stream) => new(stream, static error => Console.Error.WriteLine($"peer stream: {error}"));

    private static async Task<string> LineAsync(NetworkStream stream, CancellationToken cancel)
    {
        var line = new System.Text.StringBuilder();
        var next = new byte[1];
        while (true)
        {
            await stream.ReadExactlyAsync(next, cancel);
            if (next[0] == '\n')
            {
                return line.ToString();
            }

            line.Append((char)next[0]);
        }
    }
}
