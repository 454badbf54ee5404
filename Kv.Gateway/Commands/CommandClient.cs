using System.Net;
using System.Net.Http.Headers;
using System.Net.Sockets;
using System.Text.Json;
using Grpc.Core;
using Kv.Actors.Model;
using Kv.Gateway.CommandEndpoints;
using Kv.Gateway.Config;
using Kv.Gateway.EtcdClient;
using Kv.Gateway.Grpc;

namespace Kv.Gateway.Commands;

/// <summary>
/// Calls a client command's endpoints. If a member is down, silent or unavailable, it repeats the call at the next one, so calls must be safe to repeat.
/// </summary>
/// <param name="endpoints">The members.</param>
/// <param name="options">The request timeout limits the time between two lines of a response.</param>
/// <param name="report">Receives the failures of members that are passed over.</param>
/// <param name="notFound">Explains the status 404.</param>
internal sealed class CommandClient(IReadOnlyList<Uri> endpoints, EtcdClientOptions options, Action<string> report, string notFound) : IDisposable
{
    private const int MaxErrorBytes = 64 * 1024;

    private int _preferred;

    /// <summary>The connection to the preferred member, with its token.</summary>
    private HttpClient? _http;

    /// <summary>Changes each request before it is sent.</summary>
    public Action<HttpRequestMessage>? Prepare { get; init; }

    private Uri Endpoint => endpoints[_preferred];

    /// <summary>Makes a call, beginning at the member that answered the last one.</summary>
    /// <param name="json">The request.</param>
    /// <param name="readLine">Gets the lines of the response until it returns the result.</param>
    /// <exception cref="RpcException">A member refused the call, or none was available.</exception>
    /// <exception cref="IOException">A certificate's file cannot be read.</exception>
    /// <exception cref="InvalidDataException">A file holds no certificate or key.</exception>
    public async Task<T> CallAsync<T>(string path, byte[] json, Func<string, T?> readLine)
        where T : class
    {
        for (var attempt = 1; ;)
        {
            var hasOldToken = _http is not null;
            try
            {
                return await CallOnceAsync(path, json, readLine).ConfigureAwait(false);
            }
            catch (RpcException failure) when (failure.StatusCode == StatusCode.Unauthenticated && hasOldToken)
            {
                Disconnect();
            }
            catch (RpcException failure) when (failure.StatusCode == StatusCode.Unavailable)
            {
                Disconnect();
                _preferred = (_preferred + 1) % endpoints.Count;
                if (attempt++ == endpoints.Count)
                {
                    throw;
                }

                report($"{failure.Status.Detail}; trying the next endpoint");
            }
        }
    }

    /// <summary>Returns the exception for an error that the current member has sent.</summary>
    public RpcException Refusal(CommandFailure failure) =>
        failure.Code == (int)StatusCode.Unavailable || failure.Message == ErrorMap.Text(KvError.NotSupportedForLearner)
            ? Unavailable(failure.Message)
            : new(new Status((StatusCode)failure.Code, failure.Message));

    /// <summary>Closes the connection. The next call connects and logs in again.</summary>
    public void Disconnect()
    {
        _http?.Dispose();
        _http = null;
    }

    /// <inheritdoc/>
    public void Dispose() => Disconnect();

    private RpcException Unavailable(string why) => new(new Status(StatusCode.Unavailable, $"{Endpoint.GetLeftPart(UriPartial.Authority)}: {why}"));

    private HttpClient Connect()
    {
        var handler = new SocketsHttpHandler
        {
            ConnectTimeout = options.DialTimeout,
            AllowAutoRedirect = false,
            UseProxy = !Endpoint.IsLoopback,                   // as in Go's clients
            SslOptions = EtcdConnection.Tls(options, Endpoint.IdnHost),
        };
        return new HttpClient(handler) { BaseAddress = Endpoint, Timeout = Timeout.InfiniteTimeSpan };
    }

    private async Task<T> CallOnceAsync<T>(string path, byte[] json, Func<string, T?> readLine)
        where T : class
    {
        var (isNew, http) = (_http is null, _http ??= Connect());
        using var silence = new CancellationTokenSource(options.RequestTimeout);
        try
        {
            if (isNew && options.User.Length > 0)
            {
                await LogInAsync(http, silence.Token).ConfigureAwait(false);
                silence.CancelAfter(options.RequestTimeout);
            }

            using var response = await PostAsync(http, path, json, silence.Token).ConfigureAwait(false);
            using var lines = new StreamReader(await response.Content.ReadAsStreamAsync(silence.Token).ConfigureAwait(false));
            while (await lines.ReadLineAsync(silence.Token).ConfigureAwait(false) is { } line)
            {
                if (readLine(line) is { } result)
                {
                    return result;
                }

                silence.CancelAfter(options.RequestTimeout);
            }

            throw Unavailable("the response ended early");
        }
        catch (OperationCanceledException)
        {
            throw Unavailable(silence.IsCancellationRequested ? "no response within --command-timeout" : "no connection within --dial-timeout");
        }
        catch (Exception failure) when (failure is HttpRequestException or SocketException or IOException or JsonException)
        {
            var mayNeedCertificate = Endpoint.Scheme == Uri.UriSchemeHttps && options.CertFile.Length == 0
                && failure.GetBaseException() is HttpIOException { HttpRequestError: HttpRequestError.ResponseEnded };
            var advice = mayNeedCertificate ? " If the member requires a client certificate, give --cert and --key" : "";
            throw Unavailable(failure.GetBaseException().Message + advice);
        }
    }

    private async Task<HttpResponseMessage> PostAsync(HttpClient http, string path, byte[] body, CancellationToken cancel)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, path)
        {
            Content = new ByteArrayContent(body) { Headers = { ContentType = new MediaTypeHeaderValue("application/json") } },
        };
        Prepare?.Invoke(request);
        var response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancel).ConfigureAwait(false);
        if (response.IsSuccessStatusCode)
        {
            return response;
        }

        using (response)
        {
            if (response.StatusCode == HttpStatusCode.NotFound)
            {
                throw Unavailable(notFound);
            }

            await response.Content.LoadIntoBufferAsync(MaxErrorBytes, cancel).ConfigureAwait(false);
            var text = await response.Content.ReadAsStringAsync(cancel).ConfigureAwait(false);
            throw text.StartsWith('{') && JsonSerializer.Deserialize(text, CommandWire.Default.CommandFailure) is { Code: > 0, Message: not null } failure
                ? Refusal(failure)
                : Unavailable($"status {(int)response.StatusCode}: {text[..Math.Min(text.Length, 300)].Trim()}");
        }
    }

    private async Task LogInAsync(HttpClient http, CancellationToken cancel)
    {
        try
        {
            var body = JsonSerializer.SerializeToUtf8Bytes(new CommandLogin(options.User, options.Password), CommandWire.Default.CommandLogin);
            using var response = await PostAsync(http, CommandWire.Login, body, cancel).ConfigureAwait(false);
            var login = JsonSerializer.Deserialize(await response.Content.ReadAsStringAsync(cancel).ConfigureAwait(false), CommandWire.Default.CommandToken);
            http.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", login?.Token);
        }
        catch (RpcException refused) when (refused.Status.Detail == ErrorMap.Text(KvError.AuthNotEnabled))
        {
            return;                                            // etcd's clients also continue without a token
        }
    }
}
