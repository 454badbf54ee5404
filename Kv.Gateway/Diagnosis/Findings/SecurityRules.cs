using Kv.Gateway.Protos.Kvactorspb;

namespace Kv.Gateway.Diagnosis.Findings;

/// <summary>Finds certificates that expire, and ports without protection.</summary>
internal static class SecurityRules
{
    private const double SoonSeconds = 14 * TimeSpan.SecondsPerDay;

    public static IEnumerable<Finding> Find(ClusterFacts cluster)
    {
        foreach (var member in cluster.Members)
        {
            foreach (var certificate in member.Health.Certificates.Where(static certificate => certificate.SecondsLeft is < SoonSeconds or double.NaN))
            {
                yield return Expiring(member, certificate);
            }

            var open = member.Health.Ports.Select(port => LackOf(port, cluster.HasUsers)).OfType<string>().ToList();
            if (open.Count > 0)
            {
                var finding = member.Warn(
                    "port-open", open.Count, $"{member.Name} is open to the network without TLS or authentication.",
                    "Unless the network is trusted, use https URLs with certificates, --peer-client-cert-auth, and users or --client-cert-auth.");
                yield return finding with { Severity = Severity.Notice, NeedsLogin = true, Detail = $"{Words.List(open)}." };
            }
        }
    }

    private static string? LackOf(PortFigures port, bool hasUsers) => port switch
    {
        { HasTls: false, IsPeer: false } when !hasUsers => $"{port.Url} has no TLS or users",
        { HasTls: false } => $"{port.Url} has no TLS",
        { NeedsCertificate: false, IsPeer: true } => $"{port.Url} requires no certificate",
        { NeedsCertificate: false } when !hasUsers => $"{port.Url} has no users",
        _ => null,
    };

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
        var summary = $"The {certificate.Use.Replace("-ca", " CA", StringComparison.Ordinal)} certificate of {member.Name} {state}.";
        return new Finding($"{certificate.Use}-certificate", left > 0 ? Severity.Warning : Severity.Failure, summary, advice)
        {
            Member = member.Name,
            Value = double.IsNaN(left) ? null : Math.Round(left),
            Detail = Words.Labelled("File", certificate.File),
        };
    }
}
