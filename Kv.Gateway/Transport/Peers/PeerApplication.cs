using System.Globalization;
using System.Net.Http.Headers;
using Kv.Actors.Model;
using Kv.Actors.Remoting;
using Kv.Gateway.Http;
using Kv.Gateway.Tls;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Peers;

/// <summary>Serves the peer URLs: streams at <c>/raft</c> and <c>/akka</c>, and HTTP endpoints at all other paths.</summary>
/// <remarks>A stream starts as an HTTP/1.1 upgrade request. It has the headers of etcd's own streams, which name the cluster and the members.</remarks>
internal sealed class PeerApplication(IPeerStreamServer streams, RequestDelegate pages, RejectedConnections rejected) : IHttpApplication<HttpContext>
{
    private const string ClusterHeader = "X-Etcd-Cluster-ID", FromHeader = "X-Server-From", ToHeader = "X-Raft-To", RunHeader = "X-Kv-Run";
    private const string LineageHeader = "X-Kv-Lineage", BasisHeader = "X-Kv-Lineage-Basis";
    private const string RaftPath = "/raft", AkkaPath = "/akka";
    private const string Prompt = "kv-raft-prompt", Bulk = "kv-raft-bulk", Akka = "kv-akka";

    /// <summary>Returns the path at which a kind of stream is requested.</summary>
    public static string PathOf(PeerStreamKind kind) => kind == PeerStreamKind.Akka ? AkkaPath : RaftPath;

    /// <summary>Writes the headers that request a stream.</summary>
    public static void Write(HttpRequestHeaders headers, PeerStreamHead head)
    {
        headers.Connection.Add("Upgrade");
        headers.Upgrade.Add(new ProductHeaderValue(head.Kind switch { PeerStreamKind.Prompt => Prompt, PeerStreamKind.Bulk => Bulk, _ => Akka }));
        headers.Add(ClusterHeader, head.Cluster.ToString());
        headers.Add(FromHeader, head.From.ToString());
        headers.Add(ToHeader, head.To.ToString());
        headers.Add(RunHeader, head.Incarnation.ToString(CultureInfo.InvariantCulture));
        headers.Add(LineageHeader, head.Lineage.ToString("x", CultureInfo.InvariantCulture));
        headers.Add(BasisHeader, head.LineageBasis.ToString("x", CultureInfo.InvariantCulture));
    }

    /// <inheritdoc/>
    public HttpContext CreateContext(IFeatureCollection contextFeatures) => new DefaultHttpContext(contextFeatures);

    /// <inheritdoc/>
    public void DisposeContext(HttpContext context, Exception? exception)
    {
    }

    /// <inheritdoc/>
    public Task ProcessRequestAsync(HttpContext context) =>
        context.Request.Path.Value is RaftPath or AkkaPath && context.Features.Get<IHttpUpgradeFeature>() is { IsUpgradableRequest: true } upgrade
            ? ServeStreamAsync(context, upgrade)
            : pages(context);

    private async Task ServeStreamAsync(HttpContext context, IHttpUpgradeFeature upgrade)
    {
        if (Read(context.Request) is not { } said)
        {
            await RefuseAsync(context, "incompatible version").ConfigureAwait(false);
            return;
        }

        var head = said with
        {
            Remote = context.Connection.RemoteIpAddress,
            HasCertificate = context.Features.Get<ITlsConnectionFeature>()?.ClientCertificate is not null,
        };

        if (streams.WhyNot(head) is { } wrong)
        {
            await RefuseAsync(context, wrong).ConfigureAwait(false);
            return;
        }

        if (head.Kind != PeerStreamKind.Akka && context.Features.Get<IConnectionSocketFeature>() is { Socket: { } socket })
        {
            PromptSocket.Use(socket);                          // safe inline: a small message is only decoded and put into a mailbox
        }

        context.Response.Headers.Upgrade = context.Request.Headers.Upgrade;
        var stream = await upgrade.UpgradeAsync().ConfigureAwait(false);
        await using (stream.ConfigureAwait(false))
        {
            await streams.ServeAsync(head, stream, RemoteOf(context), context.RequestAborted).ConfigureAwait(false);
        }
    }

    private Task RefuseAsync(HttpContext context, string why)
    {
        rejected.Log(RemoteOf(context), why);
        context.Response.Headers.Connection = "close";
        return TextResponses.Write(context, StatusCodes.Status412PreconditionFailed, TextResponses.Text, why + "\n", noSniff: true);
    }

    private static string RemoteOf(HttpContext context) => $"{context.Connection.RemoteIpAddress}:{context.Connection.RemotePort}";

    private static PeerStreamHead? Read(HttpRequest request)
    {
        PeerStreamKind? kind = (request.Path.Value, request.Headers.Upgrade.ToString()) switch
        {
            (RaftPath, Prompt) => PeerStreamKind.Prompt,
            (RaftPath, Bulk) => PeerStreamKind.Bulk,
            (AkkaPath, Akka) => PeerStreamKind.Akka,
            _ => null,
        };
        return kind is { } known && Number(request, ClusterHeader, out var cluster)
            && Number(request, FromHeader, out var from) && Number(request, ToHeader, out var to)
            ? new PeerStreamHead(known, new ClusterId(cluster), new NodeId(from), new NodeId(to))
            {
                Incarnation = Run(request),
                Lineage = Number(request, LineageHeader, out var lineage) ? lineage : 0,
                LineageBasis = Number(request, BasisHeader, out var basis) ? basis : 0,
            }
            : null;
    }

    /// <summary>Reads the sender's incarnation; 0 for releases that do not send it.</summary>
    private static ulong Run(HttpRequest request) =>
        ulong.TryParse(request.Headers[RunHeader].ToString(), NumberStyles.None, CultureInfo.InvariantCulture, out var run) ? run : 0;

    private static bool Number(HttpRequest request, string header, out ulong number) =>
        ulong.TryParse(request.Headers[header].ToString(), NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out number);
}
