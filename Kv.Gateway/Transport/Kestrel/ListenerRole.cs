namespace Kv.Gateway.Kestrel;

/// <summary>Kinds of listeners, by the requests that they serve.</summary>
internal enum ListenerRole
{
    /// <summary>gRPC over HTTP/2, pages over HTTP/1.1 and HTTP/2.</summary>
    All,

    /// <summary>gRPC only: <c>--listen-client-urls</c> beside <c>--listen-client-http-urls</c>.</summary>
    Grpc,

    /// <summary>Pages only, over HTTP/1.1 as Go serves plain text: <c>--listen-client-http-urls</c>.</summary>
    Http,

    /// <summary>Metrics and health only, over HTTP/1.1: <c>--listen-metrics-urls</c>.</summary>
    Metrics,

    /// <summary>Consul's API only, over HTTP/1.1, and over HTTP/2 with TLS: <c>--listen-consul-urls</c>.</summary>
    Consul,
}
