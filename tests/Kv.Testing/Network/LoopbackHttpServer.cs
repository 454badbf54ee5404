using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Kv.Testing.Processes;

namespace Kv.Testing.Network;

/// <summary>A minimal HTTP/1.1 server, for requests with a Content-Length. It answers for any host name, also when a client takes it for a proxy.</summary>
internal sealed class LoopbackHttpServer : IAsyncDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, FreePorts.Next());
    private readonly CancellationTokenSource _stopping = new();
    private readonly Func<HttpCall, HttpAnswer> _answer;
    private readonly Task _accepting;

    /// <summary>Starts to listen.</summary>
    /// <param name="answer">Called concurrently for different connections. <see cref="DisposeAsync"/> rethrows its exceptions.</param>
    public LoopbackHttpServer(Func<HttpCall, HttpAnswer> answer)
    {
        _answer = answer;
        _listener.Start();
        Url = $"http://{_listener.LocalEndpoint}";
        _accepting = Task.Run(AcceptAsync);
    }

    public string Url { get; }

    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        await _accepting;
    }

    private async Task AcceptAsync()
    {
        List<Task> connections = [];
        try
        {
            while (true)
            {
                var socket = await _listener.AcceptSocketAsync(_stopping.Token);
                connections.Add(Task.Run(() => ServeAsync(socket)));
            }
        }
        catch (OperationCanceledException)
        {
            _listener.Dispose();
            await Task.WhenAll(connections);
        }
    }

    private async Task ServeAsync(Socket socket)
    {
        await using var stream = new NetworkStream(socket, ownsSocket: true);
        var input = new BufferedStream(stream);
        try
        {
            socket.NoDelay = true;
            while (true)
            {
                var call = await ReadCallAsync(input, stream);
                await WriteAsync(stream, _answer(call));
            }
        }
        catch (Exception e) when (e is IOException or SocketException or OperationCanceledException)
        {
            return;                                            // the client has closed the connection, or the server stops
        }
    }

    private async Task<HttpCall> ReadCallAsync(Stream input, Stream output)
    {
        var lines = await ReadHeadAsync(input);
        var headers = lines.Skip(1)
            .Select(static line => line.Split(':', 2, StringSplitOptions.TrimEntries))
            .ToDictionary(static parts => parts[0], static parts => parts[1], StringComparer.OrdinalIgnoreCase);
        if (headers.ContainsKey("Expect"))
        {
            await output.WriteAsync("HTTP/1.1 100 Continue\r\n\r\n"u8.ToArray(), _stopping.Token);
        }

        var body = new byte[int.Parse(headers.GetValueOrDefault("Content-Length", "0"), CultureInfo.InvariantCulture)];
        await input.ReadExactlyAsync(body, _stopping.Token);
        var words = lines[0].Split(' ');
        var url = words[1].StartsWith('/') ? $"http://{headers["Host"]}{words[1]}" : words[1];
        return new HttpCall(words[0], new Uri(url), headers, body);
    }

    private async Task<string[]> ReadHeadAsync(Stream input)
    {
        List<byte> head = [];
        var next = new byte[1];
        while (head is not [.., (byte)'\r', (byte)'\n', (byte)'\r', (byte)'\n'])
        {
            await input.ReadExactlyAsync(next, _stopping.Token);
            head.Add(next[0]);
        }

        return Encoding.Latin1.GetString([.. head]).Split("\r\n", StringSplitOptions.RemoveEmptyEntries);
    }

    private async Task WriteAsync(Stream output, HttpAnswer answer)
    {
        string[] lines = [$"HTTP/1.1 {answer.Status} {(HttpStatusCode)answer.Status}", $"Content-Length: {answer.Body.Length}", .. answer.Headers];
        await output.WriteAsync(Encoding.Latin1.GetBytes($"{string.Join("\r\n", lines)}\r\n\r\n"), _stopping.Token);
        await output.WriteAsync(answer.Body, _stopping.Token);
    }
}
