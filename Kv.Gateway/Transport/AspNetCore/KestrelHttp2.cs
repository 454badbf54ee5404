using System.Security.Cryptography.X509Certificates;
using Kv.Gateway.Config;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace Kv.Gateway.AspNetCore;

/// <summary>Has Kestrel itself serve a connection's HTTP/2.</summary>
/// <remarks>
/// Without TLS Kestrel serves either HTTP/1.1 or HTTP/2 on a port. It chooses by TLS's protocol negotiation, so the choice that
/// <see cref="Gateway.Kestrel.ProtocolSniffer"/> has made is stated in the features which TLS would have set.
/// </remarks>
internal static class KestrelHttp2
{
    /// <summary>The connection middleware, for connections that speak HTTP/2.</summary>
    public static ConnectionDelegate Use(ConnectionDelegate kestrel) => connection =>
    {
        if (connection.Features.Get<ITlsConnectionFeature>() is null)
        {
            connection.Features.Set<ITlsConnectionFeature>(Negotiated.Http2);
        }

        connection.Features.Set<ITlsApplicationProtocolFeature>(Negotiated.Http2);
        return kestrel(connection);
    };

    /// <summary>Sets Kestrel's limits by the flags. It has none for <c>--grpc-keepalive-min-time</c>.</summary>
    public static void Configure(KestrelServerOptions kestrel, KvServerOptions options)
    {
        var http2 = kestrel.Limits.Http2;
        http2.MaxStreamsPerConnection = (int)Math.Min(options.MaxConcurrentStreams, int.MaxValue);
        http2.KeepAlivePingDelay = OrNever(options.KeepAliveInterval);
        http2.KeepAlivePingTimeout = OrNever(options.KeepAliveTimeout);
        kestrel.AllowAlternateSchemes = true;                  // grpc-go sends https or http by its own settings, not by the connection

        // Kestrel's shortest time is a second.
        static TimeSpan OrNever(TimeSpan time) => time == Timeout.InfiniteTimeSpan ? TimeSpan.MaxValue : time < TimeSpan.FromSeconds(1) ? TimeSpan.FromSeconds(1) : time;
    }

    private sealed class Negotiated : ITlsConnectionFeature, ITlsApplicationProtocolFeature
    {
        public static readonly Negotiated Http2 = new();
        private static readonly byte[] _protocol = "h2"u8.ToArray();

        public ReadOnlyMemory<byte> ApplicationProtocol => _protocol;

        public X509Certificate2? ClientCertificate
        {
            get => null;
            set => throw new InvalidOperationException("A connection without TLS has no client certificate.");
        }

        public Task<X509Certificate2?> GetClientCertificateAsync(CancellationToken cancellationToken) => Task.FromResult<X509Certificate2?>(null);
    }
}
