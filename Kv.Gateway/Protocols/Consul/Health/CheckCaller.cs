using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Health;
using Kv.Gateway.Config;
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
    private static readonly TimeSpan _defaultTimeout = TimeSpan.FromSeconds(10);

    private readonly CallableAddresses _callable;
    private readonly Func<string, CancellationToken, Task<IPAddress[]>> _resolve;
    private readonly TimeProvider _clock;
    private readonly HttpMessageInvoker _strict, _lenient;

    /// <param name="callable">The addresses that may be called.</param>
    /// <param name="clock">The clock for timeouts.</param>
    /// <param name="resolve">Finds the addresses of a host; null for the system's resolver.</param>
    public CheckCaller(CallableAddresses callable, TimeProvider clock, Func<string, CancellationToken, Task<IPAddress[]>>? resolve = null)
    {
        (_callable, _clock) = (callable, clock);
        _resolve = resolve ?? System.Net.Dns.GetHostAddressesAsync;
        (_strict, _lenient) = (new HttpMessageInvoker(Handler(skipVerify: false)), new HttpMessageInvoker(Handler(skipVerify: true)));
    }

    /// <inheritdoc/>
    public async Task<CallResult> CallAsync(CheckDefinition check, CancellationToken cancel)
    {
        var timeout = check.Timeout is { } given && given > TimeSpan.Zero ? given : _defaultTimeout;
        using var late = new CancellationTokenSource(timeout, _clock);
        using var end = CancellationTokenSource.CreateLinkedTokenSource(late.Token, cancel);
        try
        {
            return await (check.Type switch
            {
                CheckDefinition.HttpType => CallHttpAsync(check, end.Token),
                CheckDefinition.GrpcType => CallGrpcAsync(check, end.Token),
                _ => CallTcpAsync(check.Target!, end.Token),
            }).ConfigureAwait(false);
        }
        catch (Exception) when (late.IsCancellationRequested && !cancel.IsCancellationRequested)
        {
            return new CallResult(CheckDefinition.Critical, $"{check.Target} did not answer within {GoDuration.Format(timeout)}", IsLate: true);
        }
        catch (Exception failed) when (failed is HttpRequestException or IOException or SocketException or RpcException
            or FormatException or InvalidOperationException or ArgumentException or NotSupportedException)
        {
            return new CallResult(CheckDefinition.Critical, Short($"{check.Target}: {Reason(failed)}"));
        }
    }

    /// <summary>Connects to a host, if its address may be called.</summary>
    /// <exception cref="IOException">The address may not be called.</exception>
    public async ValueTask<Stream> ConnectAsync(string host, int port, CancellationToken cancel)
    {
        var addresses = _callable.Select(host, IPAddress.TryParse(host, out var address) ? [address] : await _resolve(host, cancel).ConfigureAwait(false));
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        try
        {
            await socket.ConnectAsync(addresses, port, cancel).ConfigureAwait(false);
            return new NetworkStream(socket, ownsSocket: true);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _strict.Dispose();
        _lenient.Dispose();
    }

    /// <summary>Splits <c>host:port</c>.</summary>
    /// <exception cref="FormatException">The target has another form.</exception>
    public static (string Host, int Port) Split(string target) =>
        PlainAddress.TryRead(target, out var address) && address.Port > 0 && !target.Contains("://", StringComparison.Ordinal)
            ? (address.Host, address.Port) : throw new FormatException("it must be host:port");

    private async Task<CallResult> CallTcpAsync(string target, CancellationToken cancel)
    {
        var (host, port) = Split(target);
        await (await ConnectAsync(host, port, cancel).ConfigureAwait(false)).DisposeAsync().ConfigureAwait(false);
        return new CallResult(CheckDefinition.Passing, $"TCP connect {target}: Success");
    }

    private async Task<CallResult> CallHttpAsync(CheckDefinition check, CancellationToken cancel)
    {
        using var request = new HttpRequestMessage(new HttpMethod(check.Method ?? "GET"), check.Target);
        if (check.Body is not null)
        {
            request.Content = new StringContent(check.Body);
            request.Content.Headers.ContentType = null;
        }

        foreach (var (name, values) in check.Header ?? [])
        {
            if (!request.Headers.TryAddWithoutValidation(name, values))
            {
                (request.Content ??= new ByteArrayContent([])).Headers.TryAddWithoutValidation(name, values);
            }
        }

        if (!request.Headers.Contains("User-Agent"))
        {
            request.Headers.TryAddWithoutValidation("User-Agent", "Consul Health Check");
        }

        if (!request.Headers.Contains("Accept"))
        {
            request.Headers.TryAddWithoutValidation("Accept", "text/plain, text/*, */*");
        }

        request.Headers.ConnectionClose = true;
        using var response = await (check.SkipVerify ? _lenient : _strict).SendAsync(request, cancel).ConfigureAwait(false);
        var output = new byte[CallResult.MaxOutputBytes];
        using var body = await response.Content.ReadAsStreamAsync(cancel).ConfigureAwait(false);
        var length = await body.ReadAtLeastAsync(output, output.Length, throwOnEndOfStream: false, cancel).ConfigureAwait(false);
        var code = (int)response.StatusCode;
        return new CallResult(
            code is >= 200 and < 300 ? CheckDefinition.Passing : code == 429 ? CheckDefinition.Warning : CheckDefinition.Critical,
            Short($"HTTP {request.Method} {check.Target}: {code} {response.ReasonPhrase} Output: {System.Text.Encoding.UTF8.GetString(output, 0, length)}"));
    }

    /// <summary>Calls the gRPC health service for <c>host:port/service</c>.</summary>
    private async Task<CallResult> CallGrpcAsync(CheckDefinition check, CancellationToken cancel)
    {
        var target = check.Target!;
        var slash = target.IndexOf('/', StringComparison.Ordinal);
        var (host, service) = slash < 0 ? (target, "") : (target[..slash], target[(slash + 1)..]);
        Split(host);
        using var channel = GrpcChannel.ForAddress(
            $"{(check.UseTls ? "https" : "http")}://{host}", new GrpcChannelOptions { HttpHandler = Handler(check.SkipVerify), DisposeHttpClient = true });
        var answer = await new Protos.GrpcHealthV1.Health.HealthClient(channel)
            .CheckAsync(new HealthCheckRequest { Service = service }, cancellationToken: cancel).ConfigureAwait(false);
        return answer.Status == HealthCheckResponse.Types.ServingStatus.Serving
            ? new CallResult(CheckDefinition.Passing, $"gRPC check {target}: success")
            : new CallResult(CheckDefinition.Critical, $"gRPC {target} serving status: {answer.Status}");
    }

#pragma warning disable CA5359 // a check's author asks for it with TLSSkipVerify: what matters is whether the service answers
    private SocketsHttpHandler Handler(bool skipVerify) => new()
    {
        ConnectCallback = (context, cancel) => ConnectAsync(context.DnsEndPoint.Host, context.DnsEndPoint.Port, cancel),
        UseProxy = false,
        UseCookies = false,
        ActivityHeadersPropagator = null,
        SslOptions = skipVerify
            ? new SslClientAuthenticationOptions { RemoteCertificateValidationCallback = static (_, _, _, _) => true }
            : ServerCertificate.TrustSystem(new SslClientAuthenticationOptions()),
    };
#pragma warning restore CA5359

    /// <summary>Returns the innermost message, because the outer exceptions only say that a request failed.</summary>
    private static string Reason(Exception failed) => failed is RpcException { Status.DebugException: { } inner } ? Reason(inner)
        : failed.InnerException is { } cause ? Reason(cause)
        : failed.Message;

    private static string Short(string output) => output.Length <= CallResult.MaxOutputBytes ? output : output[..CallResult.MaxOutputBytes];
}
