using System.Net;
using System.Net.Http.Headers;
using System.Text.Json;
using Grpc.Core;
using Kv.Actors.Model;
using Kv.Gateway.Config;
using Kv.Gateway.EtcdClient;
using Kv.Gateway.Grpc;
using Kv.Gateway.Undo;

namespace Kv.Gateway.Hosting.Undo;

/// <summary>Calls the undo endpoints of a cluster. If a member is down, silent or unavailable, it repeats the call at the next one, which is safe.</summary>
/// <param name="endpoints">The members.</param>
/// <param name="options">The request timeout limits the time between two lines of a response.</param>
/// <param name="report">Receives the progress, and the failures of members that are passed over.</param>
/// <param name="clock">Limits the rate of progress reports.</param>
internal sealed class UndoClient(IReadOnlyList<Uri> endpoints, EtcdClientOptions options, Action<string> report, TimeProvider clock)
{
    private const int MaxErrorBytes = 64 * 1024;

    private static readonly TimeSpan _reportInterval = TimeSpan.FromSeconds(5);

    private int _preferred;

    /// <summary>Makes a call, beginning at the member that answered the last one.</summary>
    /// <exception cref="RpcException">A member refused the call, or none was available.</exception>
    /// <exception cref="IOException">A certificate's file cannot be read.</exception>
    /// <exception cref="InvalidDataException">A file holds no certificate or key.</exception>
    public async Task<UndoReport> CallAsync(string path, UndoRequest request)
    {
        for (var attempt = 1; ; attempt++, _preferred = (_preferred + 1) % endpoints.Count)
        {
            try
            {
                return await CallAsync(endpoints[_preferred], path, request).ConfigureAwait(false);
            }
            catch (RpcException failure) when (failure.StatusCode == StatusCode.Unavailable && attempt < endpoints.Count)
            {
                report($"{failure.Status.Detail}; trying the next endpoint");
            }
        }
    }

    private static RpcException Unavailable(Uri endpoint, string why) =>
        new(new Status(StatusCode.Unavailable, $"{endpoint.GetLeftPart(UriPartial.Authority)}: {why}"));

    private static RpcException Refusal(Uri endpoint, UndoFailure failure) =>
        failure.Code == (int)StatusCode.Unavailable || failure.Message == ErrorMap.Text(KvError.NotSupportedForLearner)
            ? Unavailable(endpoint, failure.Message)
            : new(new Status((StatusCode)failure.Code, failure.Message));

    private static async Task<HttpResponseMessage> PostAsync(HttpClient http, string path, byte[] body, CancellationToken cancel)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, path)
        {
            Content = new ByteArrayContent(body) { Headers = { ContentType = new MediaTypeHeaderValue("application/json") } },
        };
        var response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancel).ConfigureAwait(false);
        if (response.IsSuccessStatusCode)
        {
            return response;
        }

        using (response)
        {
            if (response.StatusCode == HttpStatusCode.NotFound)
            {
                throw Unavailable(http.BaseAddress!, "it has no undo, so it is not the HTTP client URL of KvActors 0.2.0 or later");
            }

            await response.Content.LoadIntoBufferAsync(MaxErrorBytes, cancel).ConfigureAwait(false);
            var text = await response.Content.ReadAsStringAsync(cancel).ConfigureAwait(false);
            throw text.StartsWith('{') && JsonSerializer.Deserialize(text, UndoWire.Default.UndoFailure) is { Code: > 0, Message: not null } failure
                ? Refusal(http.BaseAddress!, failure)
                : Unavailable(http.BaseAddress!, $"status {(int)response.StatusCode}: {text[..Math.Min(text.Length, 300)].Trim()}");
        }
    }

    private async Task<UndoReport> CallAsync(Uri endpoint, string path, UndoRequest request)
    {
        using var handler = new SocketsHttpHandler
        {
            ConnectTimeout = options.DialTimeout,
            AllowAutoRedirect = false,
            UseProxy = !endpoint.IsLoopback,                   // as in Go's clients
            SslOptions = EtcdConnection.Tls(options, endpoint.IdnHost),
        };
        using var http = new HttpClient(handler) { BaseAddress = endpoint, Timeout = Timeout.InfiniteTimeSpan };
        using var silence = new CancellationTokenSource(options.RequestTimeout);
        try
        {
            await LogInAsync(http, silence.Token).ConfigureAwait(false);
            silence.CancelAfter(options.RequestTimeout);
            var body = JsonSerializer.SerializeToUtf8Bytes(request, UndoWire.Default.UndoRequest);
            using var response = await PostAsync(http, path, body, silence.Token).ConfigureAwait(false);
            using var lines = new StreamReader(await response.Content.ReadAsStreamAsync(silence.Token).ConfigureAwait(false));
            long? reported = null;
            while (await lines.ReadLineAsync(silence.Token).ConfigureAwait(false) is { } text)
            {
                switch (JsonSerializer.Deserialize(text, UndoWire.Default.UndoLine))
                {
                    case { Error: { } failure }:
                        throw Refusal(endpoint, failure);
                    case { Result: { Plan: not null, Groups: not null } result }:
                        return result;
                    case { Result.Progress: { } progress } when reported is null || clock.GetElapsedTime(reported.Value) >= _reportInterval:
                        reported = clock.GetTimestamp();
                        report($"{progress} ...");
                        break;
                }

                silence.CancelAfter(options.RequestTimeout);
            }

            throw Unavailable(endpoint, "the response ended early");
        }
        catch (OperationCanceledException)
        {
            throw Unavailable(endpoint, silence.IsCancellationRequested ? "no response within --command-timeout" : "no connection within --dial-timeout");
        }
        catch (Exception failure) when (failure is HttpRequestException or IOException or JsonException)
        {
            var mayNeedCertificate = endpoint.Scheme == Uri.UriSchemeHttps && options.CertFile.Length == 0
                && failure.GetBaseException() is HttpIOException { HttpRequestError: HttpRequestError.ResponseEnded };
            var advice = mayNeedCertificate ? " If the member requires a client certificate, give --cert and --key" : "";
            throw Unavailable(endpoint, failure.GetBaseException().Message + advice);
        }
    }

    /// <summary>Logs in for one call, because a token may expire while the user reads the preview.</summary>
    private async Task LogInAsync(HttpClient http, CancellationToken cancel)
    {
        if (options.User.Length == 0)
        {
            return;
        }

        try
        {
            var body = JsonSerializer.SerializeToUtf8Bytes(new UndoLogin(options.User, options.Password), UndoWire.Default.UndoLogin);
            using var response = await PostAsync(http, UndoWire.Login, body, cancel).ConfigureAwait(false);
            var login = JsonSerializer.Deserialize(await response.Content.ReadAsStringAsync(cancel).ConfigureAwait(false), UndoWire.Default.UndoToken);
            http.DefaultRequestHeaders.TryAddWithoutValidation("Authorization", login?.Token);
        }
        catch (RpcException refused) when (refused.Status.Detail == ErrorMap.Text(KvError.AuthNotEnabled))
        {
            return;                                            // etcd's clients also continue without a token
        }
    }
}
