namespace Kv.Gateway.Diagnosis.Findings;

/// <summary>Explains broken links between members. No remedy discards any data.</summary>
internal static class LinkTexts
{
    public const string LongerTimeouts =
        "Check the network. If the members are that far apart, set --heartbeat-interval to a round trip and --election-timeout to twelve, on all members.";

    public const string Rejoin = "A data directory keeps the cluster of its first --initial-cluster and --initial-cluster-token. "
        + "If that process has the wrong volume, mount the right one. "
        + "If it was bootstrapped by mistake, stop it, save its keys with --save-snapshot, and move its directory aside. "
        + "Then add it again with 'etcdctl member remove' and 'member add', and copy back the keys that only it had.";

    private const string WrongUrl = "If the URL is wrong, correct it with 'etcdctl member update'.";

    /// <summary>Names the direction, the URL and the last error of each link; null without a link.</summary>
    public static string? Describe(IEnumerable<BrokenLink> links)
    {
        var texts = links.Select(static link => $"{link.From} to {link.To} at {link.Url}: {(link.Error ?? NameOf(link.Cause)).TrimEnd('.')}.");
        return string.Join(' ', texts) is { Length: > 0 } text ? text : null;
    }

    /// <summary>Completes a summary, which every user sees.</summary>
    public static string NameOf(LinkCause cause) => cause switch
    {
        LinkCause.Timeout => "there is no answer",
        LinkCause.Refused => "the connection is refused",
        LinkCause.Dns => "its name does not resolve",
        LinkCause.Silent => "it accepts connections, but sends no messages",
        LinkCause.Closed => "it closes the connection",
        LinkCause.Slow => "round trips take too long for the timeouts",
        LinkCause.LargePackets => "the network drops large packets",
        LinkCause.OtherServer => "another member or service answers at its peer URL",
        LinkCause.OtherCluster => "a member of another cluster answers at its peer URL",
        LinkCause.Credential => "one of the two cannot prove that it is a member",
        LinkCause.OwnCertificate => "the caller's own peer certificate is unusable",
        LinkCause.Tls => "the TLS handshake fails",
        LinkCause.Scheme => "its listener and its peer URL in the list of members differ in http and https",
        LinkCause.Proxy => "an HTTP proxy is in the way",
        _ => "the connection fails",
    };

    /// <summary>Returns the remedy for a link to a member that is running.</summary>
    public static string RemedyOf(LinkCause cause) => cause switch
    {
        LinkCause.Timeout => $"Check the firewall and the route to that peer port, and whether the process hangs. {WrongUrl}",
        LinkCause.Refused => $"Check that --listen-peer-urls of the called member covers that address, and that no firewall rejects the port. {WrongUrl}",
        LinkCause.Dns => $"Check the DNS record, and the resolver of the calling member. {WrongUrl}",
        LinkCause.Silent => "It may still be starting. If this persists, its log says why: it may have other data or none, or be unable to call back.",
        LinkCause.Closed => "The called member's log has the reason after \"rejected connection\". "
            + "Check the caller's peer certificate, that the URL and the listener agree on https, and any proxy between them.",
        LinkCause.Slow => LongerTimeouts,
        LinkCause.LargePackets => "Writes and snapshots cannot pass. Lower the MTU of the members' interfaces to that of the path, or let ICMP through. "
            + "'ping -M do -s 1472 ADDRESS' tests an MTU of 1500.",
        LinkCause.OtherServer => "Check that the process there has this member's data directory, and that the URL has its peer port. "
            + $"Keep any data that you find there. {WrongUrl}",
        LinkCause.OtherCluster => $"Clients that use that address write to the other cluster. {Rejoin} {WrongUrl}",
        LinkCause.Credential => "Check that the process at that URL has the member's data directory, and that it does not run release 0.5.0. "
            + "A member that has lost its data or its key needs root's current password in ETCD_ROOT_PASSWORD.",
        LinkCause.OwnCertificate or LinkCause.Tls => "Correct the peer certificate or the CA file that the error concerns; new files need no restart. "
            + "Also check that the members agree on the TLS version and the time, and that --cipher-suites suits the certificates' keys.",
        LinkCause.Scheme => "Flags do not change the list of members. Restart the called member with the scheme of that URL in --listen-peer-urls, "
            + "and leave the other listeners as they are. To change the scheme, first give all members their peer certificates; then, for one member "
            + "at a time, run 'etcdctl member update ID --peer-urls=URL' and restart it with that URL.",
        LinkCause.Proxy => "Let the proxy forward the peer port as TCP. For Istio, set appProtocol: tcp on that port of the Service.",
        _ => "Check the network and the peer certificates between them. The calling member's log has the error.",
    };
}
