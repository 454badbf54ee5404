using System.Globalization;
using System.Net.Http.Headers;
using System.Text;
using Kv.Actors.Model;
using Kv.Actors.Remoting;
using Kv.Gateway.Http;
using Kv.Gateway.Tls;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Peers;

/// <summary>Serves the peer URLs: streams at <c>/raft</c> and <c>/akka</c>, and HTTP endpoints at all other paths.</summary>
/// <remarks>
/// A stream starts as an HTTP/1.1 upgrade request. It has the headers of etcd's own streams, which name the cluster and the members, and a
/// <see cref="HandshakeChecksum"/>. Members add a <see cref="KeyHandshake"/>.
/// </remarks>
internal sealed class PeerApplication(IPeerStreamServer streams, RequestDelegate pages, RejectedConnections rejected, ChecksumMismatches mismatches)
    : IHttpApplication<HttpContext>
{
    public const string DamagedRequest = "the request for a stream does not match its checksum";

    /// <summary>The padding of a test call: several packets of the usual size, and less than the 8 KiB that proxies allow a header.</summary>
    public const int PaddingBytes = 6000;

    private const string ClusterHeader = "X-Etcd-Cluster-ID", FromHeader = "X-Server-From", ToHeader = "X-Raft-To", RunHeader = "X-Kv-Run";
    private const string LineageHeader = "X-Kv-Lineage", BasisHeader = "X-Kv-Lineage-Basis";
    private const string RaftPath = "/raft", AkkaPath = "/akka";

    /// <summary>The names in the Upgrade header, in the order of <see cref="PeerStreamKind"/>.</summary>
    private static readonly string[] _protocols = ["kv-raft-prompt", "kv-raft-bulk", "kv-akka", "kv-raft-prompt-reversed", "kv-raft-bulk-reversed"];

    private static readonly TimeSpan _proofTimeout = TimeSpan.FromSeconds(4);

    /// <summary>The headers in a request's checksum. This list is part of the protocol: a new header needs a checksum of its own.</summary>
    public static IReadOnlyList<string> HeadHeaders { get; } = ["Upgrade", ClusterHeader, FromHeader, ToHeader, RunHeader, LineageHeader, BasisHeader];

    /// <summary>Checks the callers' credentials; null in a process without a member.</summary>
    public PeerGuard? Guard { get; init; }

    /// <summary>Refuses web pages; null in a process without a member.</summary>
    public BrowserGuard? Browsers { get; init; }

    /// <summary>Returns the path at which a kind of stream is requested.</summary>
    public static string PathOf(PeerStreamKind kind) => kind == PeerStreamKind.Akka ? AkkaPath : RaftPath;

    /// <summary>Writes the headers that request a stream.</summary>
    /// <returns>The request's checksum.</returns>
    public static string Write(HttpRequestHeaders headers, PeerStreamHead head)
    {
        headers.Connection.Add("Upgrade");
        headers.Upgrade.Add(new ProductHeaderValue(_protocols[(int)head.Kind]));
        if (head.From.Value == 0 && head.To.Value != 0)
        {
            headers.Add("X-Padding", new string('x', PaddingBytes));       // a test call, which must fail if only small packets pass
        }

        headers.Add(ClusterHeader, head.Cluster.ToString());
        headers.Add(FromHeader, head.From.ToString());
        headers.Add(ToHeader, head.To.ToString());
        headers.Add(RunHeader, head.Incarnation.ToString(CultureInfo.InvariantCulture));
        headers.Add(LineageHeader, head.Lineage.ToString("x", CultureInfo.InvariantCulture));
        headers.Add(BasisHeader, head.LineageBasis.ToString("x", CultureInfo.InvariantCulture));
        var checksum = HandshakeChecksum.OfRequest(PathOf(head.Kind), HeadHeaders.Select(name => headers.NonValidated[name].ToString()));
        HandshakeChecksum.Write(checksum, headers.Add);
        return checksum;
    }

    /// <inheritdoc/>
    public HttpContext CreateContext(IFeatureCollection contextFeatures) => new DefaultHttpContext(contextFeatures);

    /// <inheritdoc/>
    public void DisposeContext(HttpContext context, Exception? exception)
    {
    }

    /// <inheritdoc/>
    public Task ProcessRequestAsync(HttpContext context) => Browsers is null ? ServeAsync(context) : Browsers.Use(ServeAsync)(context);

    private Task ServeAsync(HttpContext context)
    {
        var path = context.Request.Path.Value ?? "";
        string ReadHeader(string name) => context.Request.Headers[name].ToString();
        var checksum = HandshakeChecksum.OfRequest(path, HeadHeaders.Select(ReadHeader));
        var check = HandshakeChecksum.Verify(checksum, ReadHeader);
        if (check == HandshakeCheck.Mismatch && !HasLostUpgrade(context.Request))
        {
            return RefuseDamagedAsync(context);
        }

        var offered = check == HandshakeCheck.Matches ? checksum : "";
        return path is RaftPath or AkkaPath && context.Features.Get<IHttpUpgradeFeature>() is { IsUpgradableRequest: true } upgrade
            ? ServeStreamAsync(context, upgrade, offered)
            : pages(context);
    }

    /// <summary>Whether a proxy has removed the headers that are meant for one hop. Damage would not remove both.</summary>
    private static bool HasLostUpgrade(HttpRequest request) =>
        request.Headers.Upgrade.Count == 0 && !request.Headers.Connection.ToString().Contains("upgrade", StringComparison.OrdinalIgnoreCase);

    /// <summary>Accepts or refuses a request whose verified checksum is <paramref name="checksum"/>, or empty if it has none.</summary>
    private async Task ServeStreamAsync(HttpContext context, IHttpUpgradeFeature upgrade, string checksum)
    {
        if (Read(context.Request) is not { } said)
        {
            await RefuseAsync(context, "incompatible version", checksum).ConfigureAwait(false);
            return;
        }

        var head = said with
        {
            Remote = context.Connection.RemoteIpAddress,
            HasCertificate = context.Features.Get<ITlsConnectionFeature>()?.ClientCertificate is not null,
        };

        var handshake = KeyHandshake.Read(context.Request);
        var caller = Guard is null ? null : await Guard.CheckCallerAsync(context, head, handshake).ConfigureAwait(false);
        head = caller?.Head ?? head;
        if ((caller?.Postponed ?? streams.WhyNot(head)) is { } wrong)
        {
            await RefuseAsync(context, wrong, checksum).ConfigureAwait(false);
            return;
        }

        if (head.Kind != PeerStreamKind.Akka && context.Features.Get<IConnectionSocketFeature>() is { Socket: { } socket })
        {
            PromptSocket.Use(socket);                          // safe inline: a small message is only decoded and put into a mailbox
        }

        context.Response.Headers.Upgrade = context.Request.Headers.Upgrade;
        WriteChecksum(context.Response, checksum, StatusCodes.Status101SwitchingProtocols, []);
        var nonce = Guard is null ? null : handshake.Answer(context.Response, Guard.Key, StatusCodes.Status101SwitchingProtocols, []);
        var upgraded = await upgrade.UpgradeAsync().ConfigureAwait(false);
        await using (upgraded.ConfigureAwait(false))
        {
            if (nonce is not null && !await IsProvedAsync(context, handshake, upgraded, nonce).ConfigureAwait(false))
            {
                return;
            }

            var proven = head with { IsUnproven = false };
            if (head.IsUnproven && streams.WhyNot(proven) is not null)
            {
                return;                                        // another process has come first; the next call gets the reason
            }

            var remote = RemoteOf(context);
            var stream = checksum.Length == 0 ? upgraded : mismatches.Watch(upgraded, head.Kind, remote, head.From);
            using var watched = caller is { Head.Distrust: null } ? Guard!.Watch(upgraded, caller.IsAccepted, context.Abort) : null;
            await streams.ServeAsync(proven, stream, remote, context.RequestAborted).ConfigureAwait(false);
        }
    }

    private async Task<bool> IsProvedAsync(HttpContext context, KeyHandshake handshake, Stream stream, string nonce)
    {
        using var deadline = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        deadline.CancelAfter(_proofTimeout);
        try
        {
            var isProved = await handshake.IsProvedAsync(stream, nonce, deadline.Token).ConfigureAwait(false);
            if (!isProved)
            {
                rejected.Log(RemoteOf(context), "the caller's signature does not match the key that it has named");
            }

            return isProved;
        }
        catch (Exception ended) when (ended is IOException or OperationCanceledException)
        {
            return false;                                      // the caller has not accepted this member, or has left
        }
    }

    private Task RefuseAsync(HttpContext context, string why, string checksum)
    {
        const int Status = StatusCodes.Status412PreconditionFailed;
        rejected.Log(RemoteOf(context), why);
        context.Response.Headers.Connection = "close";
        var body = Encoding.UTF8.GetBytes(why + "\n");
        WriteChecksum(context.Response, checksum, Status, body);
        if (Guard is not null)
        {
            KeyHandshake.Read(context.Request).Answer(context.Response, Guard.Key, Status, body);
        }

        return TextResponses.Write(context, Status, TextResponses.Text, body, noSniff: true);
    }

    /// <summary>Responds without a checksum, because the request's is unknown. The caller only tries again.</summary>
    private Task RefuseDamagedAsync(HttpContext context)
    {
        mismatches.Report(RemoteOf(context), peer: default, DamagedRequest);
        context.Response.Headers.Connection = "close";
        return TextResponses.Write(context, StatusCodes.Status400BadRequest, TextResponses.Text, DamagedRequest + "\n", noSniff: true);
    }

    private static void WriteChecksum(HttpResponse response, string ofRequest, int status, ReadOnlySpan<byte> body)
    {
        var checksum = HandshakeChecksum.OfResponse(ofRequest, status, body);
        HandshakeChecksum.Write(checksum, (name, text) => response.Headers[name] = text);
    }

    private static string RemoteOf(HttpContext context) => $"{context.Connection.RemoteIpAddress}:{context.Connection.RemotePort}";

    private static PeerStreamHead? Read(HttpRequest request)
    {
        var kind = (PeerStreamKind)Array.IndexOf(_protocols, request.Headers.Upgrade.ToString());
        return kind >= 0 && request.Path.Value == PathOf(kind) && Number(request, ClusterHeader, out var cluster)
            && Number(request, FromHeader, out var from) && Number(request, ToHeader, out var to)
            ? new PeerStreamHead(kind, new ClusterId(cluster), new NodeId(from), new NodeId(to))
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
