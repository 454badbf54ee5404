using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Gateway.Config;
using Kv.Gateway.Consul.Catalog;
using Kv.Gateway.Protos.GrpcHealthV1;
using Kv.Gateway.Tls.Chains;

namespace Kv.Gateway.Consul.Health;

/// <summary>The result of a check's call.</summary>
/// <param name="Status"><c>passing</c>, <c>warning</c> or <c>critical</c>.</param>
/// <param name="Output">What was answered, or why nothing was.</param>
/// <param name="IsLate">Whether no answer came in time.</param>
internal sealed record CallResult(string Status, string Output, bool IsLate = false);

/// <summary>Calls the targets of checks: by HTTP, TCP and gRPC.</summary>
/// <remarks>
/// A name is resolved for each connection, redirects included, and what it stands for is compared with <see cref="CallableAddresses"/> before the socket is opened;
/// the connection goes to that very address. No proxy is used, and no connection is kept.
/// </remarks>
internal sealed class CheckCaller : IDisposable
{
    /// <summary>Longest part of an answer that is kept.</summary>
    public const int MaxOutputBytes = 4096;

    private static readonly TimeSpan _usualTimeout = TimeSpan.FromSeconds(10);

    private readonly CallableAddresses _callable;
    private readonly Func<string, CancellationToken, Task<IPAddress[]>> _resolve;
    private readonly TimeProvider _clock;
    private readonly HttpMessageInvoker _strict, _lenient;

    /// <param name="callable">The addresses that may be called.</param>
    /// <param name="clock">Time for waits.</param>
    /// <param name="resolve">Finds the addresses of a host; null for the system's resolver.</param>
    public CheckCaller(CallableAddresses callable, TimeProvider clock, Func<string, CancellationToken, Task<IPAddress[]>>? resolve = null)
    {
        (_callable, _clock) = (callable, clock);
        _resolve = resolve ?? System.Net.Dns.GetHostAddressesAsync;
        (_strict, _lenient) = (new HttpMessageInvoker(Handler(skipVerify: false)), new HttpMessageInvoker(Handler(skipVerify: true)));
    }

    /// <summary>Calls a check's target.</summary>
    /// <param name="check">A check with a target.</param>
    /// <param name="cancel">Ends the call without a result.</param>
    public async Task<CallResult> CallAsync(CheckDefinition check, CancellationToken cancel)
    {
        var timeout = check.Timeout is { } given && given > TimeSpan.Zero ? given : _usualTimeout;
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
        catch (Exception failed) when (failed is HttpRequestException or IOException or SocketException or RpcException or FormatException or InvalidOperationException or ArgumentException or NotSupportedException)
        {
            return new CallResult(CheckDefinition.Critical, Short($"{check.Target}: {Reason(failed)}"));
        }
    }

    /// <summary>Connects to a host, after its address was checked.</summary>
    /// <exception cref="IOException">It may not be called.</exception>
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
    /// <exception cref="FormatException">It is none.</exception>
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
        var output = new byte[MaxOutputBytes];
        using var body = await response.Content.ReadAsStreamAsync(cancel).ConfigureAwait(false);
        var length = await body.ReadAtLeastAsync(output, output.Length, throwOnEndOfStream: false, cancel).ConfigureAwait(false);
        var code = (int)response.StatusCode;
        return new CallResult(
            code is >= 200 and < 300 ? CheckDefinition.Passing : code == 429 ? CheckDefinition.Warning : CheckDefinition.Critical,
            Short($"HTTP {request.Method} {check.Target}: {code} {response.ReasonPhrase} Output: {System.Text.Encoding.UTF8.GetString(output, 0, length)}"));
    }

    /// <summary>Asks the health service of gRPC about <c>host:port/service</c>.</summary>
    private async Task<CallResult> CallGrpcAsync(CheckDefinition check, CancellationToken cancel)
    {
        var target = check.Target!;
        var slash = target.IndexOf('/', StringComparison.Ordinal);
        var (host, service) = slash < 0 ? (target, "") : (target[..slash], target[(slash + 1)..]);
        Split(host);
        using var channel = GrpcChannel.ForAddress($"{(check.UseTls ? "https" : "http")}://{host}", new GrpcChannelOptions { HttpHandler = Handler(check.SkipVerify), DisposeHttpClient = true });
        var answer = await new Protos.GrpcHealthV1.Health.HealthClient(channel).CheckAsync(new HealthCheckRequest { Service = service }, cancellationToken: cancel).ConfigureAwait(false);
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

    /// <summary>The innermost reason: outside of it is only said that a request failed.</summary>
    private static string Reason(Exception failed) => failed is RpcException { Status.DebugException: { } inner } ? Reason(inner)
        : failed.InnerException is { } cause ? Reason(cause)
        : failed.Message;

    private static string Short(string output) => output.Length <= MaxOutputBytes ? output : output[..MaxOutputBytes];
}
