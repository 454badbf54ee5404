using System.Net;
using Kv.Actors.Model;
using Kv.Gateway.Config;
using Kv.Gateway.Consul.Catalog;

namespace Kv.Gateway.Consul.Health;

/// <summary>This member as a node of the catalog: registered at its start, and known to run as long as it renews a lease.</summary>
/// <remarks>The lease is not given back when the member stops. One that starts again within that time is not missed, and neither are the services on its machine.</remarks>
internal sealed class MemberNode(ConsulStore store)
{
    /// <summary>The service that each member is an instance of.</summary>
    public const string Service = "consul";

    /// <summary>Time after which a member that stopped is missed, and others look after its checks.</summary>
    public static readonly TimeSpan Ttl = TimeSpan.FromSeconds(15);

    private readonly CheckLeases _leases = new(store);

    /// <summary>Registers the member, and renews its lease until the member stops.</summary>
    /// <param name="registered">Called once, when it is registered.</param>
    public async Task RunAsync(Action registered)
    {
        var isFirst = true;
        while (!store.Stopping.IsCancellationRequested)
        {
            try
            {
                await KeepAsync().ConfigureAwait(false);
                if (isFirst)
                {
                    isFirst = false;
                    registered();
                }
            }
            catch (Exception failed) when (failed is ConsulRefusal or OperationCanceledException)
            {
                // The member stops, or there is no leader now. The lease may last until there is one.
            }

            await Task.Delay(Ttl / 5, store.Clock, store.Stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task KeepAsync()
    {
        var name = store.Node.Settings.Name;
        var known = new ServiceCatalog(store.Node.PublishedState.Current.Kv).Node(name)?.Checks.FirstOrDefault(static check => check.Definition.Id == CheckDefinition.Member);
        if (await _leases.RenewAsync(known).ConfigureAwait(false))
        {
            return;
        }

        var (address, port) = FindAddress();
        var check = new CheckDefinition(CheckDefinition.Member, "Serf Health Status", "", Ttl: Ttl);
        var states = new Dictionary<string, CheckState> { [check.Id] = new(CheckDefinition.Passing, "Agent alive and reachable", store.Clock.GetUtcNow()) };
        var family = IPAddress.TryParse(address, out var ip) ? ip.AddressFamily == System.Net.Sockets.AddressFamily.InterNetwork ? "_ipv4" : "_ipv6" : null;
        var node = new NodeRecord(
            name, address, AgentPart.IdOf(store.Node.Status.Self).ToString(),
            family is null ? new() { ["lan"] = address, ["wan"] = address } : new() { ["lan"] = address, ["lan" + family] = address, ["wan"] = address, ["wan" + family] = address },
            new() { ["consul-network-segment"] = "" }, [check]);
        var leases = new Dictionary<string, LeaseId> { [check.Id] = await _leases.GrantAsync(Ttl).ConfigureAwait(false) };
        var service = new ServiceRecord(Service, Service, name, Port: port, Meta: new() { ["version"] = AgentPart.ConsulVersion });
        await store.ChangeAsync(null, newer => new ConsulChange<bool>(
            new CatalogChanges(new ServiceCatalog(newer.Kv), store.Clock.GetUtcNow()).Register(service, leases, states: states, node: node), true)).ConfigureAwait(false);
    }

    /// <summary>Finds where others reach this machine: by what the member tells its clients, or else the other members.</summary>
    private (string Address, int Port) FindAddress()
    {
        var settings = store.Node.Settings;
        foreach (var text in settings.AdvertiseClientUrls.Concat(settings.AdvertisePeerUrls))
        {
            if (KvUrl.TryParse(text, out var url) is null && !url.IsUnix)
            {
                return (url.Host is "" or "localhost" or "0.0.0.0" or "::" ? "127.0.0.1" : url.Host, url.Port);
            }
        }

        return ("127.0.0.1", 0);
    }
}
