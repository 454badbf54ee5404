using System.Security.Cryptography.X509Certificates;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Gateway.Tls;

/// <summary>The verified certificate that a client presented on this connection. A feature of the connection, and so of each request on it.</summary>
/// <param name="certificate">The certificate; null when none was requested.</param>
/// <param name="isIdentity">Whether it identifies the user (<c>--client-cert-auth</c>). Otherwise it only allows the connection, as in etcd.</param>
internal sealed class ClientCertificate(X509Certificate2? certificate, bool isIdentity) : ITlsConnectionFeature
{
    /// <summary>The user that the certificate identifies: its common name, which may be empty. Null when certificates identify no users.</summary>
    public string? CommonName { get; } = isIdentity && certificate is not null ? CertificateIdentity.CommonNameOf(certificate) : null;

    X509Certificate2? ITlsConnectionFeature.ClientCertificate
    {
        get => certificate;
        set => throw new NotSupportedException("A certificate is presented once, in the handshake.");
    }

    Task<X509Certificate2?> ITlsConnectionFeature.GetClientCertificateAsync(CancellationToken cancellationToken) => Task.FromResult(certificate);
}
