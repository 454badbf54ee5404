using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Google.Protobuf;
using Grpc.Core;

namespace Kv.Client.Connections;

/// <summary>A member's address and the connections to it, which are made when they are first used.</summary>
/// <remarks>
/// It implements gRPC directly on .NET's HTTP/2, because a read took 1.6 times the CPU with Grpc.Net.Client. The client needs little of gRPC: one request,
/// followed by one response or a stream of responses.
/// </remarks>
internal sealed class Endpoint : IDisposable
{
    private const int DefaultPort = 2379;
    private readonly ConcurrentDictionary<string, Uri> _methods = new(StringComparer.Ordinal);
    private readonly Lock _lock = new();
    private readonly TlsConnector? _tls;
    private readonly TimeSpan _connectTimeout;
    private volatile HttpMessageInvoker _http;
    private bool _isDisposed;

    private Endpoint(Uri address, KvClientOptions options, TimeSpan connectTimeout)
    {
        Address = address;
        _connectTimeout = connectTimeout;
        _tls = address.Scheme == Uri.UriSchemeHttps ? new TlsConnector(address.IdnHost, options) : null;
        _http = new HttpMessageInvoker(CreateHandler(_tls));
    }

    /// <summary>The address as it was given, without a user and password.</summary>
    public Uri Address { get; }

    /// <summary>Whether it has ever answered, which proves that the address has the right scheme.</summary>
    public bool HasAnswered { get; set; }

    /// <summary>The address for messages, with a hint if the port is the scheme's default.</summary>
    public string Name =>
        Address.IsDefaultPort ? $"{Address.Host}:{Address.Port} (the default port of {Address.Scheme}; etcd's is {DefaultPort})" : Address.Authority;

    /// <summary>Prepares the connections to one address, with the certificates of the options.</summary>
    /// <param name="connectTimeout">By default it is short, because the client then tries the next endpoint.</param>
    /// <exception cref="ArgumentException">The address is invalid.</exception>
    public static Endpoint One(string text, KvClientOptions options, TimeSpan? connectTimeout = null) =>
        new(Parse(text, options.UsesTls), options, connectTimeout ?? TimeSpan.FromSeconds(2));

    /// <summary>Prepares the connections to all endpoints of the options.</summary>
    /// <exception cref="ArgumentException">An endpoint is not a valid address.</exception>
    public static Endpoint[] All(KvClientOptions options)
    {
        var given = options.Endpoints.Count > 0 ? options.Endpoints : ["localhost:2379"];
        Endpoint[] endpoints = [.. given.SelectMany(Split).Select(text => One(text, options))];
        return endpoints.Length > 0
            ? endpoints
            : throw new ArgumentException(
                $"{nameof(KvClientOptions)}.{nameof(KvClientOptions.Endpoints)} contains only empty strings. Write http://HOST:PORT.", nameof(options));
    }

    /// <summary>Splits a comma-separated list of endpoints.</summary>
    /// <exception cref="ArgumentException">A comma may be part of a password.</exception>
    public static string[] Split(string list)
    {
        var parts = list.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);
        return list.Contains('@', StringComparison.Ordinal) && !parts[0].Contains('@', StringComparison.Ordinal)
            ? throw new ArgumentException("Write a comma in a password as %2C, and put the user into the first endpoint of a list.", nameof(list))
            : parts;
    }

    /// <summary>Parses <c>http://host:port</c>, <c>host:port</c>, or <c>host</c> with etcd's default port. It drops a user and password.</summary>
    public static Uri Parse(string text, bool usesTls)
    {
        text = Login.RemoveFrom(text);
        var full = text;
        if (!text.Contains("://", StringComparison.Ordinal))
        {
            var host = IPAddress.TryParse(text, out var ip) && ip.AddressFamily == AddressFamily.InterNetworkV6 && text[0] != '[' ? $"[{text}]" : text;
            full = $"{(usesTls ? "https" : "http")}://{host}{(host.LastIndexOf(':') > host.LastIndexOf(']') ? "" : $":{DefaultPort}")}";
        }

        return Uri.TryCreate(full, UriKind.Absolute, out var address) && address.Scheme is "http" or "https"
            ? address
            : throw new ArgumentException($"'{text}' is not a valid endpoint. Write http://HOST:PORT, or https:// for TLS.", nameof(text));
    }

    /// <summary>Makes a call with one response.</summary>
    /// <exception cref="RpcException">It was refused. For other failures see <see cref="CallFailures.Translate"/>.</exception>
    public async Task<TResponse> CallAsync<TRequest, TResponse>(
        Rpc<TRequest, TResponse> rpc, TRequest request, Metadata? headers, CancellationToken cancellationToken)
        where TRequest : class, IMessage<TRequest>
        where TResponse : class, IMessage<TResponse>
    {
        using var response = await SendAsync(rpc.Path, request, headers, Task.CompletedTask, cancellationToken).ConfigureAwait(false);
        response.MaxMessageBytes = rpc.MaxResponseBytes;
        var answer = await response.ReadAsync(rpc.Parser, cancellationToken).ConfigureAwait(false)
            ?? throw new RpcException(new Status(StatusCode.Unavailable, "the response has no message"));
        await response.ReadAsync(rpc.Parser, cancellationToken).ConfigureAwait(false);        // the status
        return answer;
    }

    /// <summary>Sends one message and waits for the headers of the response.</summary>
    /// <param name="path">The method's path.</param>
    /// <param name="request">The message.</param>
    /// <param name="headers">Headers besides gRPC's own.</param>
    /// <param name="open">The request stays open until this task completes.</param>
    /// <param name="cancellationToken">Ends the call.</param>
    public async Task<GrpcResponse> SendAsync(string path, IMessage request, Metadata? headers, Task open, CancellationToken cancellationToken)
    {
        var content = new GrpcContent(request, open);
        var message = new HttpRequestMessage(HttpMethod.Post, _methods.GetOrAdd(path, static (path, address) => new Uri(address, path), Address))
        {
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = content,
        };
        message.Headers.TryAddWithoutValidation("te", "trailers");
        if (headers is not null)
        {
            foreach (var header in headers)
            {
                message.Headers.TryAddWithoutValidation(header.Key, header.Value);
            }
        }

        var http = _http;
        try
        {
            return await GrpcResponse.OpenAsync(
                await http.SendAsync(message, cancellationToken).ConfigureAwait(false), cancellationToken).ConfigureAwait(false);
        }
        catch (Exception failure) when (http != _http && !content.HasStarted
            && failure is ObjectDisposedException or HttpRequestException { HttpRequestError: HttpRequestError.Unknown })
        {
            // Reconnect has closed the connection that the request was waiting for. Nothing was sent, so even a write can be repeated.
            return await SendAsync(path, request, headers, open, cancellationToken).ConfigureAwait(false);
        }
        catch (ObjectDisposedException replaced) when (http != _http)
        {
            throw new IOException("the connection was replaced", replaced);
        }
        catch (HttpRequestException broken) when (_tls?.WhyLeft is { } why
            && broken.HttpRequestError is not (HttpRequestError.ConnectionError
                or HttpRequestError.NameResolutionError or HttpRequestError.SecureConnectionError))
        {
            throw new HttpRequestException(HttpRequestError.InvalidResponse, why, new IOException(why));
        }
    }

    /// <summary>Makes later requests use new connections. The old connections are closed when their requests have ended.</summary>
    public void Reconnect()
    {
        lock (_lock)
        {
            if (!_isDisposed)
            {
                var old = _http;
                _http = new HttpMessageInvoker(CreateHandler(_tls));
                old.Dispose();
            }
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        lock (_lock)
        {
            _isDisposed = true;
            _http.Dispose();
        }
    }

    private SocketsHttpHandler CreateHandler(TlsConnector? tls)
    {
        var handler = new SocketsHttpHandler
        {
            EnableMultipleHttp2Connections = true,
            PooledConnectionIdleTimeout = Timeout.InfiniteTimeSpan,
            ConnectTimeout = _connectTimeout,
            KeepAlivePingDelay = TimeSpan.FromSeconds(10),       // etcd disconnects clients that ping more often than every 5 s
            KeepAlivePingTimeout = TimeSpan.FromSeconds(5),
            KeepAlivePingPolicy = HttpKeepAlivePingPolicy.WithActiveRequests,
            ActivityHeadersPropagator = null,                    // Telemetry propagates the client's own activities instead
            UseProxy = false,
            UseCookies = false,
            AllowAutoRedirect = false,
        };
        if (tls is not null)
        {
            handler.ConnectCallback = tls.ConnectAsync;
        }

        return handler;
    }
}
