namespace Kv.Gateway.Kestrel;

/// <summary>The kinds of traffic that a listener serves.</summary>
internal enum ListenerRole
{
    /// <summary>gRPC over HTTP/2, and other requests over HTTP/1.1 and HTTP/2.</summary>
    All,

    /// <summary>gRPC only: <c>--listen-client-urls</c> when <c>--listen-client-http-urls</c> is set too.</summary>
    Grpc,

    /// <summary>HTTP requests without gRPC. As in Go, HTTP/2 is available only with TLS.</summary>
    Http,

    /// <summary>Like <see cref="Http"/>, for monitoring: <c>--listen-metrics-urls</c>. It opens before the member is ready.</summary>
    Metrics,

    /// <summary>A protocol other than HTTP, directly on TCP or TLS.</summary>
    Tcp,
}
