using System.Globalization;
using System.Net;
using System.Text.Json;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Health;
using Kv.Actors.Membership;
using Kv.Actors.Model;
using Kv.Actors.Raft;
using Kv.Gateway.Config;
using Kv.Gateway.Consul.Requests;

namespace Kv.Gateway.Consul;

/// <summary>Serves <c>/v1/agent/self</c>, <c>/v1/status</c> and the list of datacenters. The agent is this member.</summary>
/// <param name="store">The member's data.</param>
/// <param name="dnsAddress">Returns the address of the DNS server, or null if there is none.</param>
internal sealed class AgentEndpoints(ConsulStore store, Func<IPEndPoint?> dnsAddress) : IConsulEndpoints
{
    private string LeaderAddress => store.Leader is { } leader ? AddressOf(leader) : "";

    /// <inheritdoc/>
    public void AddTo(ConsulRoutes routes)
    {
        routes.Add("/v1/agent/self", "GET", SelfAsync);
        routes.Add("/v1/agent/members", "GET", MembersAsync);
        routes.Add("/v1/status/leader", "GET", LeaderAsync);
        routes.Add("/v1/status/peers", "GET", PeersAsync);
        routes.Add("/v1/catalog/datacenters", "GET", _ => Task.FromResult(ConsulAnswer.Json(json =>
        {
            json.WriteStartArray();
            json.WriteStringValue(store.Settings.Datacenter);
            json.WriteEndArray();
        })));
    }

    /// <summary>Returns a member's peer address without the scheme.</summary>
    public static string AddressOf(ClusterMember member) =>
        member.PeerUrls.Select(static url => Uri.TryCreate(url, UriKind.Absolute, out var address) ? address.Authority : url).FirstOrDefault() ?? "";

    private Task<ConsulAnswer> LeaderAsync(ConsulRequest request) => Task.FromResult(ConsulAnswer.Json(json => json.WriteStringValue(LeaderAddress)));

    private Task<ConsulAnswer> PeersAsync(ConsulRequest request) => Task.FromResult(ConsulAnswer.Json(json =>
    {
        json.WriteStartArray();
        foreach (var member in store.Node.PublishedState.Current.Members.WithoutReplicas)
        {
            json.WriteStringValue(AddressOf(member));
        }

        json.WriteEndArray();
    }));

    private async Task<ConsulAnswer> MembersAsync(ConsulRequest request)
    {
        var state = await store.FindStateAsync(request).ConfigureAwait(false);
        if (request["segment"] is not (null or "" or "_all"))
        {
            throw ConsulRefusal.BadRequest("Invalid query parameter: \"segment\" - Network segments are a Consul Enterprise feature");
        }

        // In the WAN pool, the name of a member includes its datacenter.
        var (catalog, suffix) = (new ServiceCatalog(state.Kv), request["wan"] is { Length: > 0 } ? $".{store.Settings.Datacenter}" : "");
        return ConsulAnswer.Filtered(json =>
        {
            json.WriteStartArray();
            foreach (var member in state.Root.Members.All)
            {
                json.WriteStartObject();
                WriteMember(json, member.Name + suffix, AddressOf(member), member.Id, member.IsLearner, IsRunning(member, catalog));
                json.WriteEndObject();
            }

            json.WriteEndArray();
        });
    }

    /// <summary>A member that does not serve Consul's API has no <c>serfHealth</c>, so its connection counts.</summary>
    private bool IsRunning(ClusterMember member, ServiceCatalog catalog) => catalog.Node(member.Name) is { IsMember: true } node
        ? node.IsRunningMember
        : member.Id == store.Node.Status.Self || store.Node.Peers.ConnectedSince(member.Id) is not null;

    private async Task<ConsulAnswer> SelfAsync(ConsulRequest request)
    {
        _ = await store.FindStateAsync(request).ConfigureAwait(false);         // authenticates the caller
        var (node, status) = (store.Node, store.Node.Status);
        var members = node.PublishedState.Current.Members;
        var address = members.Find(status.Self) is { } self ? AddressOf(self) : "";
        return ConsulAnswer.Json(json =>
        {
            json.WriteStartObject();
            json.WriteStartObject("Config");
            json.WriteString("Datacenter", store.Settings.Datacenter);
            json.WriteString("PrimaryDatacenter", store.Settings.Datacenter);
            json.WriteString("NodeName", node.Settings.Name);
            json.WriteString("NodeID", MemberNode.IdOf(status.Self));
            json.WriteString("Revision", "");
            json.WriteBoolean("Server", true);
            json.WriteString("Version", store.Settings.Version);
            json.WriteEndObject();
            json.WriteStartObject("DebugConfig");
            json.WriteString("Datacenter", store.Settings.Datacenter);
            WriteListeners(json);
            json.WriteNumber("KVMaxValueSize", store.Settings.MaxValueBytes);
            json.WriteString("NodeName", node.Settings.Name);
            json.WriteBoolean("ServerMode", true);
            json.WriteString("Version", store.Settings.Version);
            json.WriteEndObject();
            json.WriteNull("Coord");
            json.WriteStartObject("Member");
            WriteMember(json, node.Settings.Name, address, status.Self, status.Raft.IsLearner, isRunning: true);
            json.WriteEndObject();
            json.WriteStartObject("Stats");
            json.WriteStartObject("consul");
            json.WriteString("leader", status.Raft.IsLeader ? "true" : "false");
            json.WriteString("leader_addr", LeaderAddress);
            json.WriteString("server", "true");
            json.WriteEndObject();
            json.WriteStartObject("raft");
            json.WriteString("applied_index", Text(status.AppliedIndex));
            json.WriteString("commit_index", Text(status.CommitIndex));
            json.WriteString("last_contact", status.Raft.IsLeader ? "0" : node.DataAge is { } age ? GoDuration.Format(age) : "never");
            json.WriteString("num_peers", Text((ulong)members.All.Count(member => !member.IsLearner && member.Id != status.Self)));
            json.WriteString("state", (status.Raft.Role == Role.PreCandidate ? Role.Candidate : status.Raft.Role).ToString());
            json.WriteString("term", Text(status.Raft.Term));
            json.WriteEndObject();
            json.WriteEndObject();
            json.WriteStartObject("Meta");
            json.WriteString("consul-network-segment", "");
            json.WriteEndObject();
            json.WriteEndObject();
        });
    }

    /// <summary>Writes the settings by which Nomad detects DNS and the service mesh. The port -1 means that a listener is off.</summary>
    private void WriteListeners(Utf8JsonWriter json)
    {
        var dns = dnsAddress();
        json.WriteBoolean("ConnectEnabled", false);
        json.WriteStartArray("DNSAddrs");
        if (dns is not null)
        {
            json.WriteStringValue($"tcp://{dns}");
            json.WriteStringValue($"udp://{dns}");
        }

        json.WriteEndArray();
        json.WriteString("DNSDomain", store.Settings.DnsDomain + ".");
        json.WriteNumber("DNSPort", dns?.Port ?? -1);
        json.WriteNumber("GRPCPort", -1);
        json.WriteNumber("GRPCTLSPort", -1);
    }

    /// <summary>Writes the fields of a member.</summary>
    private void WriteMember(Utf8JsonWriter json, string name, string address, NodeId id, bool isLearner, bool isRunning)
    {
        var colon = address.LastIndexOf(':');
        json.WriteString("Name", name);
        json.WriteString("Addr", colon < 0 ? address : address[..colon].Trim('[', ']'));
        json.WriteNumber(
            "Port", colon > 0 && int.TryParse(address.AsSpan(colon + 1), NumberStyles.None, CultureInfo.InvariantCulture, out var port) ? port : 0);
        json.WriteStartObject("Tags");
        json.WriteString("build", store.Settings.Version + ":");
        json.WriteString("dc", store.Settings.Datacenter);
        json.WriteString("id", MemberNode.IdOf(id));
        if (isLearner)
        {
            json.WriteString("nonvoter", "1");
            json.WriteString("read_replica", "1");
        }

        json.WriteString("role", "consul");
        json.WriteString("segment", "");
        json.WriteEndObject();
        json.WriteNumber("Status", isRunning ? 1 : 4);           // alive, failed
        foreach (var version in (string[])["ProtocolMin", "ProtocolMax", "ProtocolCur", "DelegateMin", "DelegateMax", "DelegateCur"])
        {
            json.WriteNumber(version, 2);
        }
    }

    private static string Text(ulong number) => number.ToString(CultureInfo.InvariantCulture);
}
