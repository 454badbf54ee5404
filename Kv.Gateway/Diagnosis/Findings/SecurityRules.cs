using Kv.Gateway.Protos.Kvactorspb;

namespace Kv.Gateway.Diagnosis.Findings;

/// <summary>Finds certificates that expire or will be rejected, and ports without protection.</summary>
internal static class SecurityRules
{
    private const double SoonSeconds = 14 * TimeSpan.SecondsPerDay;

    /// <summary>cert-manager and step-ca renew a certificate while a third of its lifetime is left.</summary>
    private const double LastShare = 0.2;

    public static IEnumerable<Finding> Find(ClusterFacts cluster)
    {
        foreach (var member in cluster.Members)
        {
            foreach (var certificate in member.Health.Certificates)
            {
                var error = certificate.Error.Length > 0 ? certificate.Error : DistrustOf(certificate, member, cluster);
                var hasExpired = certificate.SecondsLeft is <= 0 or double.NaN;
                if (error is not null && !hasExpired)
                {
                    yield return Unusable(member, certificate, error);
                }
                else if (hasExpired || certificate.SecondsLeft < WarningSecondsOf(certificate))
                {
                    yield return Expiring(member, certificate);
                }
            }

            if (member.Health.RejectedClient is { Length: > 0 } client)
            {
                var rejection = member.Warn(
                    "client-rejected", null, $"{member.Name} has just rejected a client's certificate.",
                    "Renew that client's certificate, or correct --trusted-ca-file. The client sees only a closed connection.");
                yield return rejection with { Detail = Words.Labelled("Client", client) };
            }

            var open = member.Health.Ports.Select(port => LackOf(port, cluster.HasUsers)).OfType<string>().ToList();
            if (open.Count > 0)
            {
                var lack = cluster.HasUsers ? "TLS" : "TLS or authentication";
                var finding = member.Warn(
                    "port-open", open.Count, $"{member.Name} is open to the network without {lack}.",
                    "Unless the network is trusted, use https URLs with certificates, --peer-client-cert-auth, and users or --client-cert-auth.");
                yield return finding with { Severity = Severity.Notice, NeedsLogin = true, Detail = $"{Words.List(open)}." };
            }
        }
    }

    private static string? LackOf(PortFigures port, bool hasUsers) => port switch
    {
        { HasTls: false, IsPeer: false } when !hasUsers => $"{port.Url} has no TLS or users",
        { HasTls: false } => $"{port.Url} has no TLS",
        { NeedsCertificate: false, IsPeer: true } when !hasUsers => $"{port.Url} requires no certificate",
        { NeedsCertificate: false } when !hasUsers => $"{port.Url} has no users",
        _ => null,
    };

    private static double WarningSecondsOf(CertificateFigures certificate) =>
        certificate.LifetimeSeconds > 0 ? Math.Min(SoonSeconds, certificate.LifetimeSeconds * LastShare) : SoonSeconds;

    /// <summary>
    /// A member need not trust its own certificate. The CA of the clients evidently is that of the servers if it accepts another member's certificate.
    /// For a peer certificate, the new connections between the members are the evidence.
    /// </summary>
    private static string? DistrustOf(CertificateFigures certificate, MemberFacts member, ClusterFacts cluster)
    {
        var all = cluster.Members.SelectMany(static one => one.Health.Certificates);
        var isOwnAuthority = certificate.Use == "client"
            ? all.Any(static other => other is { Use: "client", HasDistrust: true, Distrust: "" })
            : member.Health.ConnectedPeers.Count == 0 || cluster.Links.Any(link => link.From == member.Name || link.To == member.Name);
        return isOwnAuthority && certificate.Distrust.Length > 0 ? certificate.Distrust : null;
    }

    private static Finding Unusable(MemberFacts member, CertificateFigures certificate, string error)
    {
        var finding = member.Warn(
            $"{certificate.Use}-certificate", null,
            $"The {NameOf(certificate)} certificate of {member.Name} fails for new connections, or at the next restart.",
            "Restart no member before this is fixed. Replace the files: the certificate must match its key, come from the trusted CA, and have the member's "
                + "names. A peer certificate must allow server and client authentication. New files need no restart.");
        return finding with { Detail = $"{Words.Labelled("File", certificate.File)} {Words.Labelled("Error", error)}".Trim() };
    }

    private static string NameOf(CertificateFigures certificate) => certificate.Use.Replace("-ca", " CA", StringComparison.Ordinal);

    private static Finding Expiring(MemberFacts member, CertificateFigures certificate)
    {
        var left = certificate.SecondsLeft;
        var state = left switch
        {
            > 0 => $"expires in {Words.Time(left)}",
            double.NaN => "cannot be read",
            _ => $"expired {Words.Time(-left)} ago",
        };
        var advice = certificate switch
        {
            { File: "" } => "It is self-signed. Delete the folder fixtures in the data directory, and restart the member.",
            _ when certificate.Use.EndsWith("-ca", StringComparison.Ordinal) =>
                "Add a new CA to the file, renew the certificates with it, and then remove the old CA. No restart is needed.",
            _ => "Replace the files of the certificate and its key. No restart is needed.",
        };
        var summary = $"The {NameOf(certificate)} certificate of {member.Name} {state}.";
        return new Finding($"{certificate.Use}-certificate", left > 0 ? Severity.Warning : Severity.Failure, summary, advice)
        {
            Member = member.Name,
            Value = double.IsNaN(left) ? null : Math.Round(left),
            Detail = Words.Labelled("File", certificate.File),
        };
    }
}
