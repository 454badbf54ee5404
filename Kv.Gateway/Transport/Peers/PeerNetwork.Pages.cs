using System.Net;
using System.Text;
using Kv.Actors.Remoting;
using Kv.Gateway.Config;

namespace Kv.Gateway.Peers;

/// <content>Requests for the pages at another member's peer URL.</content>
internal sealed partial class PeerNetwork
{
    /// <summary>The part of a page that is read. The server may not be a member, and its page may have any length.</summary>
    private const int MaxPageBytes = 4096;

    /// <summary>Requests a page with this member's peer certificate.</summary>
    /// <param name="url">A peer URL.</param>
    /// <param name="path">The path, with its query.</param>
    /// <param name="cancel">Cancels the request, which has no timeout.</param>
    /// <exception cref="PeerTlsException">A server listens there, but TLS fails.</exception>
    /// <exception cref="IOException">There is no response for another reason; the message gives it.</exception>
    public async Task<PeerPage> GetPageAsync(string url, string path, CancellationToken cancel)
    {
        if (KvUrl.TryParse(url, out var target) is not null || !target.IsConnectable)
        {
            throw new IOException($"{url} names no address");
        }

        using var request = CreateRequest(target, path);
        try
        {
            using var response = await _client.SendAsync(request, cancel).ConfigureAwait(false);
            var content = await response.Content.ReadAsStreamAsync(cancel).ConfigureAwait(false);
            var body = new byte[MaxPageBytes];
            var length = await content.ReadAtLeastAsync(body, body.Length, throwOnEndOfStream: false, cancel).ConfigureAwait(false);
            var cluster = response.Headers.TryGetValues("X-Etcd-Cluster-ID", out var values) ? values.First() : null;
            return new PeerPage(response.StatusCode, cluster, Encoding.UTF8.GetString(body, 0, length));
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

    /// <summary>Asks a server that has refused a stream for its version, unless it has refused as a member does.</summary>
    /// <exception cref="EtcdPeerException">The server is an etcd.</exception>
    private async Task ThrowIfEtcdAsync(string url, HttpStatusCode refusal, CancellationToken cancel)
    {
        if (refusal == HttpStatusCode.PreconditionFailed)
        {
            return;
        }

        var version = await GetPageAsync(url, "/version", cancel).ConfigureAwait(false);
        if (version.Field("etcdserver") is not null && version.Field("kvactors") is null)
        {
            throw new EtcdPeerException(url);
        }
    }
}
