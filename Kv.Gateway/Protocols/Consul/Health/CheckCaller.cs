using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Health;
using Kv.Gateway.Config;
using Kv.Gateway.Consul.Catalog;
using Kv.Gateway.Protos.GrpcHealthV1;
using Kv.Gateway.Tls.Chains;

namespace Kv.Gateway.Consul.Health;

/// <summary>Runs HTTP, TCP and gRPC health checks.</summary>
/// <remarks>
/// Each connection, also after a redirect, resolves its host name, checks the result against <see cref="CallableAddresses"/>, and connects to exactly
/// the addresses that were checked. No proxy is used, and no connection is reused.
/// </remarks>
internal sealed class CheckCaller : ICheckCaller, IDisposable
{
    private static readonly TimeSpan _defaultTimeout = TimeSpan.FromSeconds(10), _maxTimeout = TimeSpan.FromDays(1);

    private readonly CallableAddresses _callable;
    private readonly Func<string, CancellationToken, Task<IPAddress[]>> _resolve;
    private readonly TimeProvider _clock;
    private readonly HttpMessageInvoker _plain;

    /// <param name="callable">The addresses that may be called.</param>
    /// <param name="clock">The clock for timeouts.</param>
    /// <param name="resolve">Finds the addresses of a host; null for the system's resolver.</param>
    public CheckCaller(CallableAddresses callable, TimeProvider clock, Func<string, CancellationToken, Task<IPAddress[]>>? resolve = null)
    {
        (_callable, _clock) = (callable, clock);
        _resolve = resolve ?? System.Net.Dns.GetHostAddressesAsync;
        _plain = new HttpMessageInvoker(Handler(ConnectAsync));
    }

    /// <inheritdoc/>
    public async Task<CallResult> CallAsync(CheckDefinition check, CancellationToken cancel)
    {
        var result = await CallOnceAsync(check, cancel).ConfigureAwait(false);
        var max = check.MaxOutputBytes is > 0 and < CallResult.MaxOutputBytes ? check.MaxOutputBytes : CallResult.MaxOutputBytes;
        return result.Output.Length <= max ? result : result with { Output = result.Output[..(char.IsHighSurrogate(result.Output[max - 1]) ? max - 1 : max)] };
    }

    /// <summary>Connects to a host, if its address may be called.</summary>
    /// <exception cref="IOException">The address may not be called.</exception>
    public async ValueTask<Stream> ConnectAsync(string host, int port, CancellationToken cancel)
    {
        var addresses = _callable.Select(host, IPAddress.TryParse(host, out var address) ? [address] : await _resolve(host, cancel).ConfigureAwait(false));
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync([.. addresses.SelectMany(Destinations)], port, cancel).ConfigureAwait(false);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <inheritdoc/>
    public void Dispose() => _plain.Dispose();

    /// <summary>As in Go, an unspecified address means this machine.</summary>
    private IEnumerable<IPAddress> Destinations(IPAddress address) => address.Equals(IPAddress.Any) ? [IPAddress.Loopback]
        : address.Equals(IPAddress.IPv6Any) ? Array.FindAll([IPAddress.IPv6Loopback, IPAddress.Loopback], _callable.Allows)
        : [address];

    private async Task<CallResult> CallOnceAsync(CheckDefinition check, CancellationToken cancel)
    {
        var timeout = check.Timeout is { } given && given > TimeSpan.Zero ? given : _defaultTimeout;
        using var late = new CancellationTokenSource(timeout < _maxTimeout ? timeout : _maxTimeout, _clock);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        try
        {
            return await (check.Type switch
            {
                CheckDefinition.HttpType => CallHttpAsync(check, end.Token),
                CheckDefinition.GrpcType => CallGrpcAsync(check, end.Token),
                _ => CallTcpAsync(check, end.Token),
            }).ConfigureAwait(false);
        }
        catch (Exception) when (late.IsCancellationRequested && !cancel.IsCancellationRequested)
        {
            return new CallResult(
                CheckDefinition.Critical, $"{CheckUrl.Redact(check.Target!)} did not answer within {GoDuration.Format(timeout)}", IsLate: true);
        }
        catch (Exception failed) when (failed is HttpRequestException or IOException or SocketException or RpcException or AuthenticationException
            or FormatException or InvalidOperationException or ArgumentException or NotSupportedException)
        {
            return new CallResult(CheckDefinition.Critical, $"{CheckUrl.Redact(check.Target!)}: {Reason(failed)}");
        }
    }

    private async Task<CallResult> CallTcpAsync(CheckDefinition check, CancellationToken cancel)
    {
        var (host, port) = CheckUrl.SplitHostPort(check.Target!);
        var stream = check.UseTls
            ? await ConnectTlsAsync(check, host, port, null, cancel).ConfigureAwait(false)
            : await ConnectAsync(host, port, cancel).ConfigureAwait(false);
        await stream.DisposeAsync().ConfigureAwait(false);
        return new CallResult(CheckDefinition.Passing, $"{(check.UseTls ? "TCP+TLS" : "TCP")} connect {check.Target}: Success");
    }

    private async Task<CallResult> CallHttpAsync(CheckDefinition check, CancellationToken cancel)
    {
        for (var request = HttpCheckRequest.Of(check); ;)
        {
            // The TLS settings belong to the check, so its connections must not be in a shared pool.
            using var secure = !request.Url.IsSecure ? null : new HttpMessageInvoker(
                Handler((host, port, end) => ConnectTlsAsync(check, host, port, [SslApplicationProtocol.Http2, SslApplicationProtocol.Http11], end)));
            using var message = request.ToMessage();
            using var response = await (secure ?? _plain).SendAsync(message, cancel).ConfigureAwait(false);
            var code = (int)response.StatusCode;
            if (request.Follow(code, response.Headers.NonValidated.TryGetValues("Location", out var location) ? location.FirstOrDefault() : null) is { } next)
            {
                request = next;
                continue;
            }

            var output = await ReadOutputAsync(response, cancel).ConfigureAwait(false);
            return new CallResult(
                code is >= 200 and < 300 ? CheckDefinition.Passing : code == 429 ? CheckDefinition.Warning : CheckDefinition.Critical,
                $"HTTP {check.Method ?? "GET"} {CheckUrl.Redact(check.Target!)}: {code} {response.ReasonPhrase} Output: {output}",
                IsLate: cancel.IsCancellationRequested);
        }
    }

    /// <summary>Reads the start of a body. As in Consul, only the status decides the check, even if the body is cut short or never ends.</summary>
    private static async Task<string> ReadOutputAsync(HttpResponseMessage response, CancellationToken cancel)
    {
        var (output, length) = (new byte[CallResult.MaxOutputBytes], 0);
        try
        {
            using var body = await response.Content.ReadAsStreamAsync(cancel).ConfigureAwait(false);
            while (length < output.Length && await body.ReadAsync(output.AsMemory(length), cancel).ConfigureAwait(false) is > 0 and var read)
            {
                length += read;
            }

            return Encoding.UTF8.GetString(output, 0, length);
        }
        catch (Exception failed) when (failed is IOException or InvalidDataException or HttpRequestException or OperationCanceledException)
        {
            return Encoding.UTF8.GetString(output, 0, length);
        }
    }

    /// <summary>Calls the gRPC health service for <c>host:port/service</c>.</summary>
    private async Task<CallResult> CallGrpcAsync(CheckDefinition check, CancellationToken cancel)
    {
        var target = check.Target!;
        var slash = target.IndexOf('/', StringComparison.Ordinal);
        var (host, port) = CheckUrl.SplitHostPort(slash < 0 ? target : target[..slash]);
        var handler = Handler((_, _, end) =>
            check.UseTls ? ConnectTlsAsync(check, host, port, [SslApplicationProtocol.Http2], end) : ConnectAsync(host, port, end));
        using var channel = GrpcChannel.ForAddress(
            $"{(check.UseTls ? "https" : "http")}://{PlainAddress.Format(host, port)}",
            new GrpcChannelOptions { HttpHandler = handler, DisposeHttpClient = true });
        var answer = await new Protos.GrpcHealthV1.Health.HealthClient(channel)
            .CheckAsync(new HealthCheckRequest { Service = slash < 0 ? "" : target[(slash + 1)..] }, cancellationToken: cancel).ConfigureAwait(false);
        return answer.Status == HealthCheckResponse.Types.ServingStatus.Serving
            ? new CallResult(CheckDefinition.Passing, $"gRPC check {target}: success")
            : new CallResult(CheckDefinition.Critical, $"gRPC {target} serving status: {answer.Status}");
    }

    /// <summary>Connects with TLS. As in Go, the certificate must match the target or <c>TLSServerName</c>; .NET would use the header <c>Host</c>.</summary>
    private async ValueTask<Stream> ConnectTlsAsync(
        CheckDefinition check, string host, int port, List<SslApplicationProtocol>? protocols, CancellationToken cancel)
    {
        var options = ServerCertificate.TrustSystem(
            new SslClientAuthenticationOptions { TargetHost = check.ServerName ?? host.Trim('[', ']'), ApplicationProtocols = protocols });
        if (check.SkipVerify)
        {
#pragma warning disable CA5359 // a check's author asks for it with TLSSkipVerify: what matters is whether the service answers
            options.RemoteCertificateValidationCallback = static (_, _, _, _) => true;
#pragma warning restore CA5359
        }

        var stream = new SslStream(await ConnectAsync(host, port, cancel).ConfigureAwait(false));
        try
        {
            await stream.AuthenticateAsClientAsync(options, cancel).ConfigureAwait(false);
            return stream;
        }
        catch
        {
            await stream.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    private static SocketsHttpHandler Handler(Func<string, int, CancellationToken, ValueTask<Stream>> connect) => new()
    {
        ConnectCallback = (context, cancel) => connect(context.DnsEndPoint.Host, context.DnsEndPoint.Port, cancel),
        AllowAutoRedirect = false,
        AutomaticDecompression = DecompressionMethods.GZip,
        RequestHeaderEncodingSelector = static (_, _) => Encoding.UTF8,
        UseProxy = false,
        UseCookies = false,
        ActivityHeadersPropagator = null,
    };

    /// <summary>Returns the innermost message, because the outer exceptions only say that a request failed.</summary>
    private static string Reason(Exception failed) => failed is RpcException { Status.DebugException: { } inner } ? Reason(inner)
        : failed.InnerException is { } cause ? Reason(cause)
        : failed.Message;
}
