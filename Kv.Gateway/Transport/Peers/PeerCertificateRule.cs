using System.Security.Cryptography;
using Kv.Actors.Settings;
using Kv.Gateway.Tls.Chains;

namespace Kv.Gateway.Peers;

/// <summary>Decides whether a certificate that the peer port's TLS has accepted is a member's credential.</summary>
/// <param name="peer">The settings of the peer port.</param>
/// <param name="client">The settings of the client port.</param>
internal sealed class PeerCertificateRule(TlsSettings peer, TlsSettings client)
{
    /// <summary>Whether it is. Self-signed certificates and those of public CAs prove nothing, and a user's must not make that user a member.</summary>
    /// <param name="hasUsers">Whether authentication is enabled. Without it, a client's certificate allows everything anyway.</param>
    public bool Identifies(bool hasUsers)
    {
        var isVerified = peer.TrustedCaFile.Length > 0 && !(peer.AutoTls && peer.IsEmpty);
        var namesMembers = peer.AllowedCommonNames.Length > 0 || peer.AllowedHostNames.Length > 0;
        return isVerified && (namesMembers || !hasUsers || !SharesAuthority());
    }

    private static IEnumerable<string> AuthoritiesIn(string file) =>
        CertificateFile.Read(File.ReadAllBytes(file)).Select(static authority => authority.GetCertHashString(HashAlgorithmName.SHA256));

    /// <summary>Reads the files each time, because they may be replaced without a restart.</summary>
    private bool SharesAuthority()
    {
        try
        {
            return client.TrustedCaFile.Length > 0 && AuthoritiesIn(client.TrustedCaFile).Intersect(AuthoritiesIn(peer.TrustedCaFile)).Any();
        }
        catch (Exception unreadable) when (unreadable is IOException or UnauthorizedAccessException or CryptographicException)
        {
            return true;
        }
    }
}
