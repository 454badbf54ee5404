namespace Kv.Gateway.Config;

/// <summary>The discovery service through which the members of a new cluster find each other.</summary>
/// <param name="Url">The cluster's directory in etcd's v2 keys API; null when <paramref name="Endpoints"/> are given.</param>
/// <param name="Proxy">HTTP proxy for <paramref name="Url"/>; null for none.</param>
/// <param name="Endpoints">Members of an etcd cluster that keeps the registry in its v3 keys.</param>
/// <param name="Token">Name of the new cluster in that registry.</param>
/// <param name="Client">Credentials for <paramref name="Endpoints"/>.</param>
public sealed record DiscoveryOptions(Uri? Url, Uri? Proxy, IReadOnlyList<Uri> Endpoints, string Token, EtcdClientOptions Client)
{
    /// <summary>Used instead of <c>--initial-cluster-token</c> to compute member ids.</summary>
    public string ClusterToken => Url?.OriginalString ?? Token;

    /// <summary>Reads the flags.</summary>
    /// <param name="flags">All flags.</param>
    /// <param name="options">The result; null when discovery is off.</param>
    /// <returns>Null on success; otherwise the error.</returns>
    internal static string? Read(FlagValues flags, out DiscoveryOptions? options)
    {
        options = null;
        var (url, proxy, token, listed) =
            (flags.Text("discovery"), flags.Text("discovery-proxy"), flags.Text("discovery-token"), flags.List("discovery-endpoints"));
        var credentials = (string[])["discovery-cert", "discovery-key", "discovery-cacert", "discovery-user", "discovery-password"];
        if (proxy.Length > 0 && (listed.Count > 0 || token.Length > 0 || credentials.Any(name => flags.Text(name).Length > 0)))
        {
            return "both v2 discovery settings (discovery, discovery-proxy) and v3 discovery settings (discovery-token, discovery-endpoints, discovery-cert, "
                + "discovery-key, "
                + "discovery-cacert, discovery-user, discovery-password) are set";
        }

        if (token.Length > 0 != listed.Count > 0)
        {
            return "both --discovery-token and --discovery-endpoints must be set";
        }

        var usesTls = !flags.IsTrue("discovery-insecure-transport") || credentials[..3].Any(name => flags.Text(name).Length > 0);
        var endpoints = listed.Select(text => Http(text, usesTls ? "https" : "http")).ToList();
        if (endpoints.Contains(null) || (url.Length > 0 && Http(url, "") is null) || (proxy.Length > 0 && Http(proxy, "http") is null))
        {
            return "--discovery, --discovery-proxy and --discovery-endpoints take URLs, as http://HOST:PORT";
        }

        if (flags.Text("discovery-cert").Length > 0 != flags.Text("discovery-key").Length > 0)
        {
            return "--discovery-cert and --discovery-key must be set together";
        }

        if (url.Length + listed.Count == 0)
        {
            return null;
        }

        var user = flags.Text("discovery-user").Split(':', 2);             // also accepts etcdctl's NAME:PASSWORD
        options = new DiscoveryOptions(Http(url, ""), Http(proxy, "http"), [.. endpoints.OfType<Uri>()], token, new EtcdClientOptions
        {
            CaFile = flags.Text("discovery-cacert"),
            CertFile = flags.Text("discovery-cert"),
            KeyFile = flags.Text("discovery-key"),
            SkipsVerification = flags.IsTrue("discovery-insecure-skip-tls-verify"),
            User = user[0],
            Password = user.Length > 1 ? user[1] : flags.Text("discovery-password"),
            DialTimeout = flags.Duration("discovery-dial-timeout"),
            RequestTimeout = flags.Duration("discovery-request-timeout"),
            KeepAliveTime = flags.Duration("discovery-keepalive-time"),
            KeepAliveTimeout = flags.Duration("discovery-keepalive-timeout"),
        });
        return null;
    }

    /// <summary>Parses a URL; null unless it is http or https.</summary>
    /// <param name="text">The URL.</param>
    /// <param name="scheme">The default scheme; empty when the URL must have its own.</param>
    private static Uri? Http(string text, string scheme) =>
        Uri.TryCreate(scheme.Length == 0 || text.Contains("://", StringComparison.Ordinal) ? text : $"{scheme}://{text}", UriKind.Absolute, out var url)
            && url.Scheme is "http" or "https" && url.Host.Length > 0 ? url : null;
}
