using System.Net;
using System.Net.Sockets;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Shared;
using Kv.Actors.Admission;
using Kv.Actors.Model;

namespace Kv.Actors.Adapters.Consul.Health;

/// <summary>Registers this member as a node of the catalog. Its <c>serfHealth</c> check passes as long as the member renews a lease.</summary>
/// <remarks>The member does not revoke the lease when it stops, so a restart within the TTL affects neither the node nor its services.</remarks>
/// <param name="address">The host name or IP address at which clients reach this member.</param>
/// <param name="port">The port of the member's <c>consul</c> service.</param>
internal sealed class MemberNode(StoreClient store, string address, int port)
{
    /// <summary>The service that each member is an instance of.</summary>
    public const string Service = CatalogKeys.MemberService;

    /// <summary>The time after which a stopped member counts as failed, and the other members take over its health checks.</summary>
    public static readonly TimeSpan Ttl = TimeSpan.FromSeconds(15);

    /// <summary>Returns a member's id as a Consul node id.</summary>
    public static Guid IdOf(NodeId member) => new([.. "kvactors"u8, .. BitConverter.GetBytes(member.Value)]);

    /// <summary>Renews the member's lease, or registers the member if it has no live lease or no instance.</summary>
    public async Task<AdapterError?> HeartbeatAsync()
    {
        var (catalog, name) = (new ServiceCatalog(store.LocalState.Kv), store.Node.Settings.Name);
        var renewed = await CheckLeases.RenewAsync(store, catalog.Check(name, CheckDefinition.Member)?.Check).ConfigureAwait(false);

        // The other members find this one through its instance, so a deregistered instance is restored.
        if (!renewed.Ok || (renewed.Value && catalog.At(CatalogKeys.Instance(Service, name, Service)) is not null))
        {
            return renewed.Error;
        }

        var lease = await store.GrantLeaseAsync(Ttl, Requester.Member).ConfigureAwait(false);
        return lease.Error ?? await store.WriteAsync(store.Member, view => PlanRegistration(view, lease.Value)).ConfigureAwait(false);
    }

    private WritePlan PlanRegistration(StoreView view, LeaseId lease)
    {
        var (name, now) = (store.Node.Settings.Name, store.Clock.GetUtcNow());
        var check = new CheckDefinition(CheckDefinition.Member, "Serf Health Status", "", Ttl: Ttl);
        var node = new NodeRecord(
            name, address, IdOf(store.Node.Status.Self).ToString(), TaggedAddresses(), new() { ["consul-network-segment"] = "" }, [check]);
        return new CatalogChanges(new ServiceCatalog(view.Kv), now).Register(
            new ServiceRecord(Service, Service, name, Port: port, Meta: new() { ["version"] = store.Node.Settings.Consul.Version }),
            new Dictionary<string, LeaseId> { [check.Id] = lease },
            states: new Dictionary<string, CheckState> { [check.Id] = new(CheckDefinition.Passing, "Agent alive and reachable", now) },
            node: node);
    }

    private Dictionary<string, string> TaggedAddresses()
    {
        if (!IPAddress.TryParse(address, out var ip))
        {
            return new() { ["lan"] = address, ["wan"] = address };
        }

        var family = ip.AddressFamily == AddressFamily.InterNetwork ? "_ipv4" : "_ipv6";
        return new() { ["lan"] = address, ["lan" + family] = address, ["wan"] = address, ["wan" + family] = address };
    }
}
