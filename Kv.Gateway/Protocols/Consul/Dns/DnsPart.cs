using System.Net;
using Kv.Gateway.Config;
using Kv.Gateway.Logging;

namespace Kv.Gateway.Consul.Dns;

/// <summary>Consul's DNS: begins and ends with the member. It has no routes.</summary>
/// <param name="store">The store.</param>
/// <param name="address">Where it listens.</param>
/// <param name="log">For what goes wrong.</param>
internal sealed class DnsPart(ConsulStore store, IPEndPoint address, ILogger log) : ConsulPart
{
    private DnsServer? _server;

    /// <inheritdoc/>
    public override void AddTo(ConsulRoutes routes)
    {
    }

    /// <inheritdoc/>
    public override Task StartAsync()
    {
        var settings = store.Settings;
        var names = new CatalogNames(() => store.Node.PublishedState.Current, settings.DnsDomain, settings.Datacenter, settings.DnsUser) { HasData = () => store.Node.HasCurrentData };
        var forwarder = settings.DnsForwarders.Count == 0 ? null : new DnsForwarder(settings.DnsForwarders, store.Clock);
        _server = new DnsServer(address, new DnsResponder(names, settings.DnsDomain, settings.Datacenter, forwarder is not null, store.Clock), forwarder, store.Clock, log);
        try
        {
            _server.Start();
            log.ServingDns(_server.Address.ToString());
        }
        catch (IOException taken) when (address is { Port: ConsulOptions.FirstDnsPort })
        {
            // Nobody asked for this very port: two members on a machine, or a Consul beside one, are no reason not to start.
            log.NotServingDns(taken.Message);
            _server = null;
        }

        return Task.CompletedTask;
    }

    /// <inheritdoc/>
    public override async ValueTask DisposeAsync()
    {
        if (_server is not null)
        {
            await _server.DisposeAsync().ConfigureAwait(false);
        }

        await base.DisposeAsync().ConfigureAwait(false);
    }
}
