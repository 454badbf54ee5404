using System.Net;
using Akka.Actor;
using Akka.Configuration;
using Akka.Discovery;

namespace Kv.Client.Akka;

/// <summary>
/// Akka service discovery for services that are registered in the cluster, as <c>AddKvRegistration</c> of Kv.Client does: keys
/// <c>services/NAME/…</c>, each with an address.
/// </summary>
/// <remarks><code>
/// akka.discovery {
///   method = kv
///   kv { class = "Kv.Client.Akka.KvServiceDiscovery, Kv.Client.Akka", endpoints = ["http://localhost:2379"] }
/// }
/// </code></remarks>
/// <example><code>
/// var found = await Akka.Discovery.Discovery.Get(system).Default.Lookup(new Akka.Discovery.Lookup("orders"), TimeSpan.FromSeconds(3));
/// Console.WriteLine(string.Join(", ", found.Addresses));
/// </code></example>
public sealed class KvServiceDiscovery : ServiceDiscovery
{
    private readonly KvClient _client;
    private readonly string _prefix;

    /// <summary>Called by Akka.</summary>
    public KvServiceDiscovery(ExtendedActorSystem system, Config config) =>
        (_client, _prefix) = (KvClients.Get(system, config), config.GetString("prefix", "services/"));

    /// <inheritdoc/>
    public override async Task<Resolved> Lookup(Lookup lookup, TimeSpan resolveTimeout)
    {
        ArgumentNullException.ThrowIfNull(lookup);
        using var timeout = new CancellationTokenSource(resolveTimeout);
        var instances = await _client.ListAsync(KvRange.Prefix($"{_prefix}{lookup.ServiceName}/"), cancellationToken: timeout.Token).ConfigureAwait(false);
        return new Resolved(lookup.ServiceName, instances.Select(static instance => Parse(instance.Value.ToString())).OfType<ResolvedTarget>().ToList());
    }

    /// <summary>Reads <c>host:port</c> or a URL; null when it is neither.</summary>
    private static ResolvedTarget? Parse(string address)
    {
        var full = address.Contains("://", StringComparison.Ordinal) ? address : $"tcp://{address}";
        return Uri.TryCreate(full, UriKind.Absolute, out var url)
            ? new ResolvedTarget(url.Host, url.Port < 0 ? null : url.Port, IPAddress.TryParse(url.Host, out var ip) ? ip : null)
            : null;
    }
}
