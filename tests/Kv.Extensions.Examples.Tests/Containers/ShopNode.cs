using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Kv.Testing;
using Kv.Testing.Processes;

namespace Kv.Extensions.Examples.Tests.Containers;

/// <summary>A process of the template's application in a <see cref="PrivateNetwork"/>. The test reaches it through a socket file.</summary>
internal sealed class ShopNode : IAsyncDisposable
{
    private readonly ConcurrentQueue<string> _log = new();
    private readonly HttpClient _http;
    private readonly string _socket;

    public ShopNode(PrivateNetwork network, int host, string socket, string[] command)
    {
        Host = host;
        _socket = socket;
        _http = new HttpClient(new SocketsHttpHandler { ConnectCallback = ConnectAsync, UseProxy = false }) { Timeout = TimeSpan.FromSeconds(5) };
        Process = network.Start(host, [.. command, "--Urls", $"http://unix:{socket}"], _log.Enqueue);
    }

    public int Host { get; }

    public BackgroundProcess Process { get; }

    public bool HasRunProjection => _log.Any(static line => line.Contains("The projection sales runs on this node", StringComparison.Ordinal));

    public string Log => $"process {Process.Id} at {PrivateNetwork.AddressOf(Host)}:\n{string.Join('\n', _log.TakeLast(100))}";

    /// <summary>Repeats a request until it gets a status, and returns the body.</summary>
    public async Task<string> UntilAsync(HttpMethod method, string path, HttpStatusCode status = HttpStatusCode.OK)
    {
        var answer = await Eventually.ReturnsAsync(() => SendAsync(method, path), answer => answer.Status == status, $"{method} {path} is {status}");
        return answer.Body;
    }

    /// <summary>Sends a request once. Without an answer, the status is null.</summary>
    public async Task<(HttpStatusCode? Status, string Body)> SendAsync(HttpMethod method, string path)
    {
        try
        {
            using var request = new HttpRequestMessage(method, $"http://localhost{path}");
            using var response = await _http.SendAsync(request);
            return (response.StatusCode, await response.Content.ReadAsStringAsync());
        }
        catch (Exception failure) when (failure is HttpRequestException or SocketException or TaskCanceledException)
        {
            return (null, failure.Message);
        }
    }

    public ValueTask DisposeAsync()
    {
        _http.Dispose();
        return Process.DisposeAsync();
    }

    private async ValueTask<Stream> ConnectAsync(SocketsHttpConnectionContext context, CancellationToken cancel)
    {
        var socket = new Socket(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        try
        {
            await socket.ConnectAsync(new UnixDomainSocketEndPoint(_socket), cancel);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
