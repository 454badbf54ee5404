using System.Text.Json;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Gateway.Consul.Requests;

namespace Kv.Gateway.Consul.Catalog;

/// <summary>Serves <c>/v1/catalog/register</c> and <c>deregister</c>, for nodes and services that have no agent.</summary>
internal sealed class CatalogWriteEndpoints(ConsulStore store) : IConsulEndpoints
{
    private const int MaxBodyBytes = 512 * 1024;
    private const string Undecodable = "Request decode failed";

    /// <inheritdoc/>
    public void AddTo(ConsulRoutes routes)
    {
        routes.Add("/v1/catalog/register", "PUT", RegisterAsync);
        routes.Add("/v1/catalog/deregister", "PUT", DeregisterAsync);
    }

    private async Task<ConsulAnswer> RegisterAsync(ConsulRequest request)
    {
        var registration = await request.ReadJsonAsync(Undecodable, MaxBodyBytes, Read).ConfigureAwait(false);
        ConsulAudit.Registers(registration.Service);
        ConsulAudit.Names(registration.Node.Name, registration.Service?.Id);
        return await store.Adapter.ExternalServices.RegisterAsync(store.CallerOf(request), registration).AnswerAsync(ConsulAnswer.True).ConfigureAwait(false);
    }

    private async Task<ConsulAnswer> DeregisterAsync(ConsulRequest request)
    {
        var (node, service, check) = await request.ReadJsonAsync(Undecodable, MaxBodyBytes, json =>
        {
            RefuseDatacenter(json);
            return (json.Text("Node"), json.Text("ServiceID"), json.Text("CheckID"));
        }).ConfigureAwait(false);
        ConsulAudit.Names(node, service, check);
        if (node.Length == 0)
        {
            throw ConsulRefusal.Error("Must provide node");
        }

        return await store.Adapter.ExternalServices.DeregisterAsync(store.CallerOf(request), node, service, check)
            .AnswerAsync(ConsulAnswer.True).ConfigureAwait(false);
    }

    private CatalogRegistration Read(JsonElement json)
    {
        RefuseDatacenter(json);
        var (name, keepsNode, address) = (json.Text("Node"), json.Flag("SkipNodeUpdate"), json.Text("Address"));
        if (name.Length == 0)
        {
            throw ConsulRefusal.Error("Must provide node");
        }

        if (address.Length == 0 && !keepsNode)
        {
            throw ConsulRefusal.Of(ExternalServices.MissingAddress);
        }

        var node = new NodeRecord(
            name, address, json.Text("ID") is { Length: > 0 } id ? id : null, RegistrationReader.Pairs(json, "TaggedAddresses"),
            RegistrationReader.Meta(json, "NodeMeta", "Invalid node metadata"), Locality: RegistrationReader.Locality(json));
        var service = json.Find("Service") is { } given ? RegistrationReader.CatalogService(given, name) : null;
        return new CatalogRegistration(node, keepsNode, service, [.. CheckReader.ChecksIn(json).Select(check => ReadCheck(check, name))]);
    }

    private ReportedCheck ReadCheck(JsonElement json, string node)
    {
        if (json.TextOrNull("Node") is { } other && !other.Equals(node, StringComparison.OrdinalIgnoreCase))
        {
            throw ConsulRefusal.Error($"check node \"{other}\" does not match node \"{node}\"");
        }

        var (name, id, status) = (json.Text("Name"), json.Text("CheckID"), json.Text("Status"));
        return new ReportedCheck(
            new CheckDefinition(
                id.Length > 0 ? id : name.Length > 0 ? name : throw ConsulRefusal.Error("Must provide a CheckID or a Name"),
                name, json.Text("Type"), json.TextOrNull("Notes"), External: CheckReader.External(json)),
            new CheckState(status switch
            {
                "" => CheckDefinition.Critical,
                CheckDefinition.Passing or CheckDefinition.Warning or CheckDefinition.Critical => status,
                _ => throw ConsulRefusal.Error($"Invalid check status: '{status}'"),
            }, json.Text("Output"), store.Clock.GetUtcNow()),
            json.Text("ServiceID"));
    }

    private void RefuseDatacenter(JsonElement json)
    {
        if (json.Text("Datacenter") is { Length: > 0 } other && other != store.Settings.Datacenter)
        {
            throw ConsulRefusal.Error("No path to datacenter");
        }
    }
}
