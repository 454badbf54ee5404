using Kv.Actors.Settings;

namespace Kv.Gateway.Config;

/// <summary>Reads the client TLS flags and reports settings that a TLS listener needs but lacks.</summary>
internal static class ClientTlsOptions
{
    /// <summary>Reads the flags.</summary>
    /// <param name="settings">The result.</param>
    /// <returns>Null on success; otherwise etcd's error text.</returns>
    public static string? Read(FlagValues flags, out TlsSettings? settings)
    {
        settings = null;
        if (TlsSettings.TryReadProtocols(
            flags.Text("tls-min-version"), flags.Text("tls-max-version"), flags.List("cipher-suites"), out var versions, out var suites) is { } wrong)
        {
            return wrong;
        }

        var read = settings = new TlsSettings
        {
            CertFile = flags.Text("cert-file"),
            KeyFile = flags.Text("key-file"),
            ClientCertFile = "",
            ClientKeyFile = "",
            TrustedCaFile = flags.Text("trusted-ca-file"),
            CrlFile = flags.Text("client-crl-file"),
            ClientCertAuth = flags.IsTrue("client-cert-auth"),
            AllowedCommonNames = [.. flags.List("client-cert-allowed-cn")],
            AllowedHostNames = [.. flags.List("client-cert-allowed-hostname")],
            AutoTls = flags.IsTrue("auto-tls"),
            SelfSignedYears = (int)flags.Number("self-signed-cert-validity"),
            SkipClientSanVerification = false,
            Versions = versions,
            CipherSuites = suites,
        };
        if (read.IsMutual && FindPlainListener(flags) is { } plain)
        {
            return plain;
        }

        var clients = flags.Urls("listen-client-urls").Concat(flags.Urls("listen-client-http-urls"))
            .Concat(ConsulOptions.Read(flags)?.ListenUrls ?? []).Concat(ZooKeeperOptions.Read(flags)?.ListenUrls ?? []).FirstOrDefault(static url => url.IsTls);
        return (clients ?? flags.Urls("listen-metrics-urls").FirstOrDefault(static url => url.IsTls)) is not { } secure ? null
            : !read.IsEmpty || read.AutoTls ? read.WhyNotListen(secure.ToString())
            : clients is not null ? $"TLS key/cert (--cert-file, --key-file) must be provided for client url {secure} with HTTPS scheme"
            : $"client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url {secure}";
    }

    /// <summary>Returns the error for a listener of Consul or ZooKeeper that cannot ask for certificates; null if there is none.</summary>
    private static string? FindPlainListener(FlagValues flags) =>
        WhyPlain("listen-consul-urls", ConsulOptions.Read(flags)?.ListenUrls ?? [])
        ?? WhyPlain("listen-zookeeper-urls", ZooKeeperOptions.Read(flags)?.ListenUrls ?? []);

    private static string? WhyPlain(string flag, IReadOnlyList<KvUrl> urls)
    {
        if (urls.FirstOrDefault(static url => !url.IsTls) is not { } plain)
        {
            return null;
        }

        var secure = urls.Select(static url => url with { Scheme = url.IsUnix ? "unixs" : "https" });
        return $"clients need a certificate (--client-cert-auth, --trusted-ca-file), but {plain} would serve them without one: "
            + $"set --{flag}={string.Join(',', secure)}";
    }
}
