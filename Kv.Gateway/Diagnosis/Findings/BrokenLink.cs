using Kv.Actors.Remoting;
using Kv.Gateway.Peers;
using Kv.Gateway.Protos.Kvactorspb;

namespace Kv.Gateway.Diagnosis.Findings;

/// <summary>One direction between two members, in which no new connection works. Its JSON is part of <c>kvactors status -w json</c>.</summary>
/// <param name="From">The name of the member that calls.</param>
/// <param name="Url">The peer URLs of <paramref name="To"/>.</param>
internal sealed record BrokenLink(string From, string To, string Url, LinkCause Cause)
{
    /// <summary>The errors of a probe. Members exchange them, so they must not change.</summary>
    public const string SlowLink = "a round trip takes", LargePackets = "small packets pass, but large ones are lost", OtherScheme = "the port serves only";

    /// <summary>The first class with a part of the error applies.</summary>
    private static readonly (LinkCause Cause, string[] Parts)[] _causes =
    [
        (LinkCause.Proxy, [PeerNetwork.HttpProxy]),
        (LinkCause.Scheme, [OtherScheme]),
        (LinkCause.Slow, [SlowLink]),
        (LinkCause.LargePackets, [LargePackets]),
        (LinkCause.OtherCluster, [PeerTransport.OtherCluster]),
        (LinkCause.Credential, [PeerTransport.NoCredential, PeerGuard.WrongListener]),
        (LinkCause.OwnCertificate, ["own certificate", "has no peer certificate", "cannot be read", "cannot read the certificate"]),
        (LinkCause.Tls, ["tls: ", "x509: ", "certificate", "SSL Handshake failed", "SSL routines", "corrupted frame"]),
        (LinkCause.OtherServer, [": 412 ", ": 404 ", "an etcd answers", "invalid status line"]),
        (LinkCause.Dns, ["lookup "]),
        (LinkCause.Refused, ["connection refused"]),
        (LinkCause.Timeout, ["did not answer", "No route", "unreachable", "timed out"]),
        (LinkCause.Closed, ["ended prematurely", "reset by peer", "unexpected EOF", "Broken pipe"]),
    ];

    /// <summary>The last error, which only root sees.</summary>
    public string? Error { get; init; }

    /// <summary>When and why the called member has exited with an error, in its own words. Only root sees it.</summary>
    public string? Exit { get; init; }

    /// <summary>Whether the two still exchange messages, over an older or a reversed connection.</summary>
    public bool Connected { get; init; }

    /// <summary>Whether the called member accepts connections at its client URL.</summary>
    public bool ClientPortOpen { get; init; }

    public static LinkCause CauseOf(string error) =>
        _causes.FirstOrDefault(known => known.Parts.Any(part => error.Contains(part, StringComparison.OrdinalIgnoreCase))).Cause;

    /// <summary>Lists the links in the members' reports.</summary>
    public static List<BrokenLink> Between(IReadOnlyList<MemberFacts> members) =>
        [.. members.SelectMany(_ => members, Find).OfType<BrokenLink>()];

    private static BrokenLink? Find(MemberFacts from, MemberFacts to)
    {
        var link = new BrokenLink(from.Name, to.Name, string.Join(',', to.PeerUrls), LinkCause.Unknown);
        if (from.Health.BrokenLinks.FirstOrDefault(broken => broken.Peer == to.Id.Value) is not { } figures)
        {
            return from.Health.LostPeers.Contains(to.Id.Value) && !from.Health.ConnectedPeers.Contains(to.Id.Value) ? link : null;
        }

        link = link with { Connected = from.Health.ConnectedPeers.Contains(to.Id.Value), ClientPortOpen = figures.IsClientPortOpen };
        if (figures.ExitReason.Length > 0)
        {
            link = link with { Exit = $"{Words.Time(figures.ExitSecondsAgo)} ago: {figures.ExitReason.TrimEnd('.')}" };
        }

        return Explain(link, figures, rejecter: to.HasAnswered ? to : from);
    }

    /// <summary>A member that rejects a certificate only closes the connection. Without its report, the caller's own rejections are the best hint.</summary>
    private static BrokenLink Explain(BrokenLink link, LinkFigures figures, MemberFacts rejecter)
    {
        if (figures.Error.Length == 0)
        {
            return link with { Cause = LinkCause.Silent };
        }

        var cause = CauseOf(figures.Error);
        var error = figures.Error.Replace($"{link.Url}: ", "", StringComparison.Ordinal).Replace($"{link.Url} ", "it ", StringComparison.Ordinal).TrimEnd('.');
        if (cause is not (LinkCause.Closed or LinkCause.Tls) || rejecter.Health.PeerRejection is not { Length: > 0 } rejection)
        {
            return link with { Cause = cause, Error = error };
        }

        return link with { Cause = LinkCause.Tls, Error = $"{error}; the last handshake that {rejecter.Name} has rejected was with {rejection}" };
    }
}
