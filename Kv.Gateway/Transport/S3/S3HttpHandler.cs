using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Amazon.Runtime;
using Kv.Gateway.Tls.Chains;

namespace Kv.Gateway.S3;

/// <summary>Receives listings and errors completely before the SDK parses them.</summary>
/// <remarks>The SDK parses with blocking reads that cannot be cancelled, so a server that hangs in a response would keep a pool thread forever.</remarks>
internal sealed class S3HttpHandler(HttpMessageHandler inner) : DelegatingHandler(inner)
{
    private const int MaxDocumentBytes = 16 << 20;
    private const int MaxChunkedObjectBytes = 256 << 20;

    /// <inheritdoc/>
    protected override async Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken cancellationToken)
    {
        var response = await base.SendAsync(request, cancellationToken).ConfigureAwait(false);
        try
        {
            var isObject = request.Method == HttpMethod.Get && response.StatusCode == HttpStatusCode.OK
                && !request.RequestUri!.Query.Contains("list-type=", StringComparison.Ordinal);
            if (!isObject)
            {
                await response.Content.LoadIntoBufferAsync(MaxDocumentBytes, cancellationToken).ConfigureAwait(false);
                return response;
            }

            // The SDK would compare the ETag with the content's MD5. That is slow, some servers have other ETags, and backups have their own checksums.
            response.Headers.Remove("ETag");
            if (response.Headers.TransferEncodingChunked == true)
            {
                await response.Content.LoadIntoBufferAsync(MaxChunkedObjectBytes, cancellationToken).ConfigureAwait(false);
            }

            response.Content.Headers.ContentLength =
                response.Content.Headers.ContentLength ?? throw new IOException("the response has no length, so it may be truncated");
            return response;
        }
        catch
        {
            response.Dispose();
            throw;
        }
    }

    /// <summary>Creates the SDK's HTTP client. The SDK disposes it.</summary>
    internal sealed class Factory : HttpClientFactory
    {
        /// <inheritdoc/>
        public override HttpClient CreateHttpClient(IClientConfig clientConfig)
        {
            var bundle = Environment.GetEnvironmentVariable("AWS_CA_BUNDLE");
            var trust = string.IsNullOrEmpty(bundle) ? null : ReadCaBundle(bundle);
            var sockets = new SocketsHttpHandler
            {
                AllowAutoRedirect = false,                                 // the SDK follows redirects, and signs again
                ConnectTimeout = TimeSpan.FromSeconds(10),
                PooledConnectionLifetime = TimeSpan.FromMinutes(5),        // follows changes in DNS
                UseProxy = !(Uri.TryCreate(clientConfig.ServiceURL, UriKind.Absolute, out var url) && url.IsLoopback),
                SslOptions = { CertificateChainPolicy = trust },
            };
            return new HttpClient(new S3HttpHandler(sockets)) { Timeout = Timeout.InfiniteTimeSpan };
        }

        /// <summary>Reads the authorities in AWS_CA_BUNDLE, which the SDK applies only to its own HTTP client.</summary>
        internal static X509ChainPolicy ReadCaBundle(string path)
        {
            var policy = new X509ChainPolicy { TrustMode = X509ChainTrustMode.CustomRootTrust, RevocationMode = X509RevocationMode.NoCheck };
            try
            {
                policy.CustomTrustStore.ImportFromPem(Pem.ReadText(File.ReadAllBytes(path)));
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
            {
                throw new IOException($"AWS_CA_BUNDLE: cannot read {path}: {e.Message}");
            }

            return policy.CustomTrustStore.Count > 0 ? policy : throw new IOException($"AWS_CA_BUNDLE: {path} contains no PEM certificate");
        }
    }
}
