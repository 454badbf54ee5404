using System.Net;
using Kv.Gateway.Config;
using Kv.Gateway.Consul.Requests;
using Kv.Gateway.Logging;

namespace Kv.Gateway.Consul.Dns;

/// <summary>Serves Consul's DNS interface on one address, over UDP and TCP.</summary>
/// <param name="needsCertificates">Whether the member's other clients need a certificate.</param>
internal sealed class DnsEndpoints(ConsulStore store, IPEndPoint address, bool needsCertificates, ILogger log) : IAsyncDisposable
{
    private DnsServer? _server;

    /// <summary>The bound address; null if the server does not run.</summary>
    public IPEndPoint? Address { get; private set; }

    /// <summary>Starts listening.</summary>
    /// <exception cref="IOException">The address is in use, and its port is not the default.</exception>
    public void Start()
    {
        var settings = store.Settings;
        var names = new CatalogNames(() => store.Node.PublishedState.Current, settings.DnsDomain, settings.Datacenter, settings.DnsUser)
        {
            HasData = () => store.Node.HasCurrentData,
            NeedsUser = needsCertificates,
            Clock = store.Clock,
        };
        if (settings.DnsUser.Length == 0 && (needsCertificates || store.Node.PublishedState.Current.Auth.IsEnabled))
        {
            log.DnsWithoutUser();
        }

        var forwarder = settings.DnsForwarders.Count == 0 ? null : new DnsForwarder(settings.DnsForwarders, store.Clock);
        _server = new DnsServer(
            address, new DnsResponder(names, settings.DnsDomain, settings.Datacenter, forwarder is not null, store.Clock), forwarder, store.Clock, log);
        try
        {
            _server.Start();
            Address = _server.Address;
            log.ServingDns(Address.ToString());
        }
        catch (IOException taken) when (address is { Port: ConsulOptions.FirstDnsPort })
        {
            // Another member or a Consul agent on this machine may have the default port, which must not prevent the start.
            log.NotServingDns(taken.Message);
            _server = null;
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        if (_server is not null)
        {
            await _server.DisposeAsync().ConfigureAwait(false);
        }
    }
}
