using System.Security.Cryptography.X509Certificates;
using Kv.Gateway.Config;
using Kv.Gateway.Http2;
using Kv.Gateway.Kestrel;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Core.Features;

namespace Kv.Gateway.AspNetCore;

/// <summary>Lets Kestrel serve HTTP/2 on a connection, instead of the built-in server.</summary>
/// <remarks>
/// Without TLS, Kestrel serves either HTTP/1.1 or HTTP/2 on a port; it can only choose through ALPN. So this class passes on the choice of
/// <see cref="Gateway.Kestrel.ProtocolSniffer"/> in the features that a TLS handshake would have set.
/// </remarks>
internal static class KestrelHttp2
{
    /// <summary>As in grpc-go, only the streams' windows limit a client. Otherwise headers would overtake their data, and each would hold a stream.</summary>
    private const int ConnectionWindow = 1 << 30;

    /// <summary>The connection middleware, for connections that speak HTTP/2.</summary>
    public static ConnectionDelegate Use(ConnectionDelegate kestrel) => async connection =>
    {
        if (connection.Features.Get<ITlsConnectionFeature>() is null)
        {
            connection.Features.Set<ITlsConnectionFeature>(Negotiated.Http2);
        }

        connection.Features.Set<ITlsApplicationProtocolFeature>(Negotiated.Http2);
        var transport = connection.Transport;
        var delay = InputDelay.Of(connection.Features.Get<IConnectionSocketFeature>()?.Socket, TimeProvider.System);
        connection.Features.Set(delay);
        connection.Transport = new DuplexPipe(new PacedInput(transport.Input, delay), new PingingOutput(transport.Output, delay));
        try
        {
            await kestrel(connection).ConfigureAwait(false);
        }
        finally
        {
            connection.Transport = transport;
        }
    };

    /// <summary>Sets Kestrel's limits from the flags. Kestrel has no equivalent of <c>--grpc-keepalive-min-time</c>.</summary>
    public static void Configure(KestrelServerOptions kestrel, KvServerOptions options)
    {
        var http2 = kestrel.Limits.Http2;
        http2.MaxStreamsPerConnection = (int)Math.Min(options.MaxConcurrentStreams, int.MaxValue);
        http2.InitialConnectionWindowSize = ConnectionWindow;
        http2.KeepAlivePingDelay = OrNever(options.KeepAliveInterval);
        http2.KeepAlivePingTimeout = OrNever(options.KeepAliveTimeout);
        kestrel.AllowAlternateSchemes = true;                  // grpc-go takes the scheme from its settings, not from the connection

        // Kestrel's minimum is one second.
        static TimeSpan OrNever(TimeSpan time) =>
            time == Timeout.InfiniteTimeSpan ? TimeSpan.MaxValue : time < TimeSpan.FromSeconds(1) ? TimeSpan.FromSeconds(1) : time;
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
