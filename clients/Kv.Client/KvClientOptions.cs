using System.Net.Security;
using Kv.Client.Connections;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging;

namespace Kv.Client;

/// <summary>Settings of a client; in configuration files the section <c>Kv:Client</c>.</summary>
/// <example><code>
/// await using var shop = new KvClient(new KvClientOptions
/// {
///     Endpoints = ["https://10.0.0.1:2379", "https://10.0.0.2:2379", "https://10.0.0.3:2379"],
///     CertificateAuthorityFile = "/etc/kv/ca.pem",
///     CertificateFile = "/etc/kv/shop.pem",
///     KeyFile = "/etc/kv/shop-key.pem",
///     Timeout = TimeSpan.FromSeconds(2),
/// });
///
/// // Or with a user, who may write under shop/ only:
/// await using var limited = new KvClient(new KvClientOptions { User = "shop", Password = text, MarkerPrefix = "shop/markers/" });
/// </code></example>
public sealed class KvClientOptions
{
    /// <summary>Name of the section.</summary>
    internal const string Section = "Kv:Client";

    /// <summary>Addresses of the members, such as <c>http://10.0.0.1:2379</c>. Empty means <c>http://localhost:2379</c>.</summary>
    /// <remarks>
    /// The client uses one address as long as it answers, then the next one. Unless <see cref="User"/> is set, it logs in as the user in an address
    /// such as <c>http://USER:PASSWORD@10.0.0.1:2379</c>, where both are percent-encoded.
    /// </remarks>
    public IList<string> Endpoints { get; set; } = [];

    /// <summary>Name of the user, if the server has authentication on.</summary>
    public string? User { get; set; }

    /// <summary>The user's password.</summary>
    public string? Password { get; set; }

    /// <summary>Timeout of a call, including all retries. <c>Timeout.InfiniteTimeSpan</c> for none.</summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Prefix of the keys in which <see cref="KvTransaction.CommitOnceAsync"/> records what was applied. The user needs permission to read and write them.
    /// </summary>
    public string MarkerPrefix { get; set; } = "kv-client/";

    /// <summary>
    /// PEM file with the trusted authorities for the servers' certificates; null for those of the operating system. An intermediate
    /// authority is enough. The file is read again for each connection.
    /// </summary>
    public string? CertificateAuthorityFile { get; set; }

    /// <summary>
    /// File with the client's certificate and any intermediate certificates: PEM, or PKCS#12 (<c>.pfx</c>) with the key.
    /// It is read again for each connection, so a renewed certificate needs no restart.
    /// </summary>
    public string? CertificateFile { get; set; }

    /// <summary>PEM file with the key of <see cref="CertificateFile"/>; null if that file contains it.</summary>
    public string? KeyFile { get; set; }

    /// <summary>Password of the key, or of a PKCS#12 file; null for none.</summary>
    public string? CertificatePassword { get; set; }

    /// <summary>
    /// Changes the options of each TLS handshake, after the settings above have been applied. Use it for certificates from other
    /// sources, TLS versions or custom validation.
    /// </summary>
    /// <example><code>
    /// // A certificate from a store, with its key there:
    /// using var store = new X509Store(StoreName.My, StoreLocation.LocalMachine, OpenFlags.ReadOnly);
    /// var mine = store.Certificates.Find(X509FindType.FindBySubjectName, "shop", validOnly: true)[0];
    /// await using var stored = new KvClient(new KvClientOptions
    /// {
    ///     ConfigureTls = tls => tls.ClientCertificateContext = SslStreamCertificateContext.Create(mine, additionalCertificates: null),
    /// });
    ///
    /// // From a PKCS#12 file no code is needed:
    /// await using var filed = new KvClient(new KvClientOptions { CertificateFile = "/etc/kv/shop.pfx", CertificatePassword = text });
    /// </code></example>
    public Action<SslClientAuthenticationOptions>? ConfigureTls { get; set; }

    /// <summary>Whether addresses without a scheme use TLS.</summary>
    internal bool UsesTls => CertificateAuthorityFile is not null || CertificateFile is not null || ConfigureTls is not null;

    /// <summary>Whether other options would make no difference to a running client. <see cref="MarkerPrefix"/> is only read at the start.</summary>
    internal bool IsSameAs(KvClientOptions other) => Endpoints.SequenceEqual(other.Endpoints, StringComparer.Ordinal)
        && (User, Password, Timeout) == (other.User, other.Password, other.Timeout)
        && (CertificateAuthorityFile, CertificateFile, KeyFile, CertificatePassword) == (
            other.CertificateAuthorityFile, other.CertificateFile, other.KeyFile, other.CertificatePassword);

    /// <summary>Name of the setting that has the endpoints, for messages.</summary>
    private string _source = $"{nameof(KvClientOptions)}.{nameof(Endpoints)}";

    /// <summary>Unknown settings in the client's section.</summary>
    private string[] _unknown = [];

    /// <summary>Logs missing endpoints, a very long timeout and unknown settings.</summary>
    internal void Tell(ILogger log, Uri first)
    {
        if (Endpoints.Count == 0)
        {
            log.NoEndpoint(first, _source);
        }

        if (Timeout >= TimeSpan.FromDays(1))
        {
            log.LongTimeout(Timeout);
        }

        foreach (var setting in _unknown)
        {
            log.UnknownSetting(setting, string.Join(", ", Names()));
        }
    }

    /// <summary>Describes the endpoints for messages.</summary>
    internal IEnumerable<string> Describe(IEnumerable<Endpoint> endpoints) =>
        endpoints.Select(endpoint => Endpoints.Count == 0 ? $"{endpoint.Name} (no endpoint is configured: {_source} names them)" : endpoint.Name);

    private static IEnumerable<string> Names() => typeof(KvClientOptions).GetProperties().Select(static property => property.Name);

    /// <summary>
    /// Reads the settings of a section, whose endpoints may be one comma-separated string. If it has no endpoints, they come from a connection string.
    /// </summary>
    internal void Read(IConfiguration configuration, string section, string connection)
    {
        configuration.GetSection(section).Bind(this);
        _source = $"{section}:{nameof(Endpoints)}, or the connection string {connection},";
        // A section without a value belongs to a named client, unless it is a list.
        _unknown = [.. configuration.GetSection(section).GetChildren()
            .Where(static one => !Names().Contains(one.Key, StringComparer.OrdinalIgnoreCase) && (one.Value is not null || one.GetSection("0").Exists()))
            .Select(static one => one.Path)];
        var key = $"{section}:{nameof(Endpoints)}";
        var text = configuration[key];                         // empty for an empty list, too
        if (!string.IsNullOrEmpty(text) && (Endpoints.Count == 0 || IsLaterThanList(configuration, key)))
        {
            Endpoints = [text];
        }

        // An Aspire host passes the connection string in a variable, which takes precedence over a file's endpoints.
        if (configuration.GetConnectionString(connection) is { } endpoints
            && (Endpoints.Count == 0 || SourceOf(configuration, $"ConnectionStrings:{connection}") > SourceOf(configuration, key)))
        {
            Endpoints = [endpoints];
        }
    }

    /// <summary>Returns the index of the last source that sets a key; 0 if the order of sources is unknown.</summary>
    private static int SourceOf(IConfiguration configuration, string key) => configuration is IConfigurationRoot root
        ? root.Providers.Select((provider, i) => HasText(provider, key) || provider.GetChildKeys([], key).Any() ? i + 1 : 0).DefaultIfEmpty().Max()
        : 0;

    /// <summary>Whether a key's string comes from a later source than the list under the same key, as when a variable or a test overrides a file.</summary>
    private static bool IsLaterThanList(IConfiguration configuration, string key) => configuration is not IConfigurationRoot root
        || root.Providers.Reverse().First(provider => HasText(provider, key) || provider.GetChildKeys([], key).Any()) is var last && HasText(last, key);

    private static bool HasText(IConfigurationProvider provider, string key) => provider.TryGet(key, out var text) && !string.IsNullOrEmpty(text);
}
