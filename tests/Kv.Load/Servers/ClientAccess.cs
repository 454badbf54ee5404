using System.Net.Security;

namespace Kv.Load.Servers;

/// <summary>The TLS options and credentials with which a client connects to a server.</summary>
/// <param name="Tls">Options of the handshake; null in plain text.</param>
/// <param name="Token">Sent with each call; null without users.</param>
internal sealed record ClientAccess(SslClientAuthenticationOptions? Tls, string? Token)
{
    /// <summary>PEM files for other programs: the authority's certificate, and the client's with its key. Null in plain text.</summary>
    public (string Authority, string Cert, string Key)? Files { get; init; }

    /// <summary>Plain text, no user.</summary>
    public static ClientAccess Open { get; } = new(null, null);
}
