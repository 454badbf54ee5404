using System.Net;
using System.Text;
using Kv.Actors.Remoting;
using Kv.Gateway.Config;
using Kv.Gateway.Http;

namespace Kv.Gateway.Peers;

/// <content>The pages at this member's peer URLs, and requests for those of another member.</content>
internal sealed partial class PeerNetwork
{
    /// <summary>The error for a stream that does not reach a member whose pages do.</summary>
    public const string HttpProxy = "an HTTP proxy between the members does not pass the upgrade of the connection: "
        + "let it forward this port as TCP (for Istio, set appProtocol: tcp on the Service's port)";

    /// <summary>The response of all pages while the node starts.</summary>
    public const string Starting = "etcdserver: server is starting\n";

    public const string ClientPort = "this is a member's port for clients, not for peers";

    /// <summary>The part of a page that is read. The server may not be a member, and its page may have any length.</summary>
    private const int MaxPageBytes = 4096, MaxKeysBytes = 16 * 1024;

    /// <summary>Whether a protected member serves a path without a credential. Such a page has no data and changes nothing.</summary>
    public static bool IsPublic(string path) => path is "/version" or "/health" or "/raft/probing" or "/raft" or "/akka" or KeySurvey.Path;

    /// <summary>Requests a page with this member's peer certificate.</summary>
    /// <param name="url">A peer URL.</param>
    /// <param name="path">The path, with its query.</param>
    /// <param name="cancel">Cancels the request, which has no timeout.</param>
    /// <exception cref="PeerTlsException">A server listens there, but TLS fails.</exception>
    /// <exception cref="IOException">There is no response for another reason; the message gives it.</exception>
    public Task<PeerPage> GetPageAsync(string url, string path, CancellationToken cancel) => RequestAsync(url, path, text: null, cancel);

    /// <summary>Sends a text to a page, in the way of <see cref="GetPageAsync"/>.</summary>
    public Task PostAsync(string url, string path, string text, CancellationToken cancel) => RequestAsync(url, path, text, cancel);

    /// <summary>Serves a request that is not for a stream.</summary>
    private async Task ServePageAsync(HttpContext context)
    {
        var path = context.Request.Path.Value ?? "";
        var answering = path switch
        {
            _ when Guard is { } guard && !IsPublic(path) && !await guard.AllowsPageAsync(context).ConfigureAwait(false) => RefusePageAsync(context, guard),
            KeySurvey.Path when Guard is { } guard => guard.AnswerKeysAsync(context),
            ExitNotices.Path => Exits.ReceiveAsync(context),
            _ => _pages(context),
        };
        await answering.ConfigureAwait(false);
    }

    /// <summary>The refusal names the cluster, as every response to a client does. <c>kvactors recover</c> needs no more.</summary>
    private static Task RefusePageAsync(HttpContext context, PeerGuard guard)
    {
        if (guard.Member is not { } member)
        {
            return TextResponses.Write(context, StatusCodes.Status503ServiceUnavailable, TextResponses.Text, Starting, noSniff: true);
        }

        const string Text = "This page needs a peer certificate, or an administrator's name and password in Basic authentication.\n";
        context.Response.Headers["X-Etcd-Cluster-Id"] = member.Status.Cluster.ToString();
        context.Response.Headers.WWWAuthenticate = "Basic realm=\"kvactors\"";
        return TextResponses.Write(context, StatusCodes.Status401Unauthorized, TextResponses.Text, Text, noSniff: true);
    }

    private async Task<PeerPage> RequestAsync(string url, string path, string? text, CancellationToken cancel)
    {
        if (KvUrl.TryParse(url, out var target) is not null || !target.IsConnectable)
        {
            throw new IOException($"{url} names no address");
        }

        using var request = CreateRequest(target, path);
        if (text is not null)
        {
            request.Method = HttpMethod.Post;
            request.Content = new StringContent(text);
        }

        KeyHandshake? handshake = null;
        if (OwnKey is { } own && path is KeySurvey.Path or ExitNotices.Path)
        {
            handshake = KeyHandshake.Begin(request, own, url);
            handshake.SignPageRequest(request, own);
        }

        try
        {
            using var response = await _client.SendAsync(request, cancel).ConfigureAwait(false);
            var content = await response.Content.ReadAsStreamAsync(cancel).ConfigureAwait(false);
            var body = new byte[path == KeySurvey.Path ? MaxKeysBytes : MaxPageBytes];
            var length = await content.ReadAtLeastAsync(body, body.Length, throwOnEndOfStream: false, cancel).ConfigureAwait(false);
            var cluster = response.Headers.TryGetValues("X-Etcd-Cluster-ID", out var values) ? values.First() : null;
            return new PeerPage(response.StatusCode, cluster, Encoding.UTF8.GetString(body, 0, length))
            {
                Key = handshake?.VerifyAnswer(response, body.AsSpan(0, length)) ?? "",
            };
        }
        catch (HttpRequestException failure)
        {
            // A server rejects a client's certificate after the handshake. A proxy for a lost member closes the connection before it.
            var cause = failure.GetBaseException();
            var wasConnected = failure.HttpRequestError is not (HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError);
            if (target.IsTls && (wasConnected || cause is PeerTlsException))
            {
                throw new PeerTlsException(WhyNotTls(cause) ?? cause.Message, failure);
            }

            throw new IOException(Describe(cause, target), failure);
        }
    }

    /// <summary>Returns why a server has refused a stream. Unless it has refused as a member does, its version page tells what it is.</summary>
    /// <exception cref="EtcdPeerException">The server is an etcd.</exception>
    private async Task<string> ExplainRefusalAsync(string url, HttpStatusCode status, byte[] body, CancellationToken cancel)
    {
        var text = Encoding.UTF8.GetString(body.AsSpan(0, Math.Min(body.Length, MaxPageBytes))).Trim();
        if (status == HttpStatusCode.PreconditionFailed || text == PeerApplication.DamagedRequest)
        {
            return text;
        }

        var version = await GetPageAsync(url, "/version", cancel).ConfigureAwait(false);
        var isMember = version.Field("kvactors") is not null;
        if (version.Field("etcdserver") is not null && !isMember)
        {
            throw new EtcdPeerException(url);
        }

        return status switch
        {
            HttpStatusCode.NotFound when isMember => ClientPort,
            _ when isMember || status == HttpStatusCode.UpgradeRequired => HttpProxy,
            _ => text,
        };
    }
}
