using System.Net;
using Akka.Actor;
using Akka.Configuration;
using Akka.Discovery;
using Kv.Client.Recipes;

namespace Kv.Client.Akka;

/// <summary>
/// Akka service discovery for services that are registered in the cluster, as <c>AddKvRegistration</c> of Kv.Client does: keys
/// <c>services/NAME/…</c>, each with an address. If a name has no such keys, it finds the Akka nodes, which register themselves.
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
    public KvServiceDiscovery(ExtendedActorSystem system, Config config)
    {
        ArgumentNullException.ThrowIfNull(config);
        _client = KvClients.Get(system, config);
        _prefix = config.GetString("prefix", "services/");
        if (config.GetBoolean("register", true))
        {
            SystemTask.Start(system, "kv-discovery", new NodeRegistration(system, _client, NodePrefix).RunAsync);
        }
    }

    /// <summary>Nodes are kept apart from the services, whose callers would otherwise send requests to the ports of Akka.</summary>
    private string NodePrefix => $"akka/discovery/{_prefix}";

    /// <inheritdoc/>
    public override async Task<Resolved> Lookup(Lookup lookup, TimeSpan resolveTimeout)
    {
        ArgumentNullException.ThrowIfNull(lookup);
        using var timeout = new CancellationTokenSource(resolveTimeout);
        var instances = await new KvGroup(_client, _prefix + lookup.ServiceName).ListAsync(timeout.Token).ConfigureAwait(false);
        if (instances.Count == 0)
        {
            instances = await ListNodesAsync(lookup.ServiceName, timeout.Token).ConfigureAwait(false);
        }

        // After a crash and a restart, an address is listed twice until the old lease ends.
        var addresses = instances.Select(static instance => instance.Value.ToString()).Distinct();
        return new Resolved(lookup.ServiceName, addresses.Select(Parse).OfType<ResolvedTarget>().ToList());
    }

    private async Task<IReadOnlyList<KvEntry>> ListNodesAsync(string service, CancellationToken cancellationToken)
    {
        try
        {
            return await new KvGroup(_client, NodePrefix + service).ListAsync(cancellationToken).ConfigureAwait(false);
        }
        catch (KvAccessDeniedException)
        {
            return [];                                         // a user who only looks up services needs no other permission
        }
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
