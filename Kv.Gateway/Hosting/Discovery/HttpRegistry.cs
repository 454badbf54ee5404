using System.Globalization;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Text.Json;
using System.Text.Json.Nodes;
using Kv.Gateway.Tls.Chains;

namespace Kv.Gateway.Hosting.Discovery;

/// <summary>
/// A registry at a URL that speaks etcd's v2 keys API (<c>--discovery</c>), such as <c>https://discovery.etcd.io/TOKEN</c> or
/// <c>http://HOST:2379/v2/keys/TOKEN</c>.
/// </summary>
/// <remarks><code>
///  URL/_config/size   →  number of members, written by the operator before the first start
///  URL/ID             →  NAME=URL,NAME=URL
/// </code></remarks>
internal sealed class HttpRegistry : IDiscoveryRegistry
{
    private const int KeyNotFound = 100, KeyExists = 105;

    private static readonly TimeSpan _requestTimeout = TimeSpan.FromSeconds(5);

    private readonly string _url;
    private readonly TimeProvider _clock;
    private readonly HttpClient _http;

    /// <param name="url">The cluster's directory.</param>
    /// <param name="proxy">An HTTP proxy, or null.</param>
    /// <param name="clock">For timeouts.</param>
    public HttpRegistry(Uri url, Uri? proxy, TimeProvider clock)
    {
        (_url, _clock) = (url.GetLeftPart(UriPartial.Path).TrimEnd('/'), clock);
        var handler = new SocketsHttpHandler
        {
            Proxy = proxy is null ? null : new WebProxy(proxy),
            UseProxy = proxy is not null,
            ConnectTimeout = _requestTimeout,
            SslOptions = ServerCertificate.TrustSystem(new SslClientAuthenticationOptions()),
        };
        _http = new HttpClient(handler) { Timeout = Timeout.InfiniteTimeSpan };
    }

    /// <inheritdoc/>
    public async Task<string?> ReadSizeAsync()
    {
        var (answer, _) = await SendAsync(HttpMethod.Get, "/_config/size").ConfigureAwait(false);
        return (int?)answer["errorCode"] == KeyNotFound ? null : (string?)Node(answer)["value"];
    }

    /// <inheritdoc/>
    public async Task<(IReadOnlyList<RegisteredMember> Members, long Revision)> ReadMembersAsync()
    {
        var (answer, index) = await SendAsync(HttpMethod.Get, "").ConfigureAwait(false);
        var members = (Node(answer)["nodes"]?.AsArray() ?? [])
            .Select(static node => new RegisteredMember(((string)node!["key"]!).Split('/')[^1], (string?)node["value"] ?? "", (long)node["createdIndex"]!))
            .Where(static member => member.Id != "_config");
        return ([.. members], index);
    }

    /// <inheritdoc/>
    public async Task RegisterAsync(string id, string urls)
    {
        var (answer, _) = await SendAsync(
            HttpMethod.Put, $"/{id}?prevExist=false", new FormUrlEncodedContent([KeyValuePair.Create("value", urls)])).ConfigureAwait(false);
        if ((int?)answer["errorCode"] == KeyExists)
        {
            throw new IOException("discovery: found duplicate id");
        }

        Node(answer);
    }

    /// <inheritdoc/>
    public Task WaitAsync(long revision) =>
        SendAsync(
            HttpMethod.Get, string.Create(CultureInfo.InvariantCulture, $"?wait=true&recursive=true&waitIndex={revision + 1}"),
            timeout: Timeout.InfiniteTimeSpan);

    /// <inheritdoc/>
    public void Dispose() => _http.Dispose();

    /// <exception cref="IOException">The response is an error.</exception>
    private static JsonNode Node(JsonNode answer) =>
        answer["node"] ?? throw new IOException($"discovery: {(string?)answer["message"] ?? "bad discovery endpoint"}");

    private async Task<(JsonNode Answer, long Index)> SendAsync(HttpMethod method, string rest, HttpContent? content = null, TimeSpan? timeout = null)
    {
        using var late = new CancellationTokenSource(timeout ?? _requestTimeout, _clock);
        using var request = new HttpRequestMessage(method, _url + rest) { Content = content };
        try
        {
            using var response = await _http.SendAsync(request, late.Token).ConfigureAwait(false);
            if (response.StatusCode >= HttpStatusCode.InternalServerError)
            {
                throw new HttpRequestException($"status {(int)response.StatusCode}");
            }

            var index = response.Headers.TryGetValues("X-Etcd-Index", out var values)
                && long.TryParse(values.First(), CultureInfo.InvariantCulture, out var number) ? number : 0;
            return (JsonNode.Parse(await response.Content.ReadAsStringAsync(late.Token).ConfigureAwait(false)) ?? throw new JsonException("null"), index);
        }
        catch (JsonException)
        {
            throw new IOException("discovery: bad discovery endpoint");
        }
        catch (Exception silent) when (silent is HttpRequestException or SocketException or OperationCanceledException)
        {
            throw new DiscoveryUnavailableException($"discovery: {_url}: {silent.GetBaseException().Message}", silent);
        }
    }
}
