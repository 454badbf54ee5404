using System.Text.Json;
using Kv.Actors.Adapters.Consul.Catalog;

namespace Kv.Gateway.Consul.Catalog;

/// <summary>Writes nodes, services and checks exactly as Consul does, including the order of fields and <c>null</c> for some empty collections.</summary>
/// <param name="json">The answer.</param>
/// <param name="datacenter">The only datacenter.</param>
/// <param name="catalog">The caller's catalog, which decides whether the credentials in a check's definition are shown; null hides them.</param>
internal readonly struct CatalogWriter(Utf8JsonWriter json, string datacenter, ServiceCatalog? catalog = null)
{
    public void Array<T>(IEnumerable<T> items, Action<CatalogWriter, T> write)
    {
        json.WriteStartArray();
        foreach (var item in items)
        {
            write(this, item);
        }

        json.WriteEndArray();
    }

    /// <summary>Writes instances or checks by their ids, as the agent lists its own.</summary>
    public void Map<T>(IEnumerable<KeyValuePair<string, T>> items, Action<CatalogWriter, T> write)
    {
        json.WriteStartObject();
        foreach (var (id, item) in items.OrderBy(static item => item.Key, StringComparer.Ordinal))
        {
            json.WritePropertyName(id);
            write(this, item);
        }

        json.WriteEndObject();
    }

    /// <summary>Writes the tags of each service.</summary>
    public void WriteTags(IEnumerable<(string Name, string[] Tags)> services)
    {
        json.WriteStartObject();
        foreach (var (name, tags) in services)
        {
            WriteTexts(name, tags);
        }

        json.WriteEndObject();
    }

    /// <summary>Writes a node with its instances, as <c>/v1/catalog/node</c> has them; null if there is no such node.</summary>
    public void WriteNode(NodeEntry? node, IEnumerable<ServiceEntry> services)
    {
        if (node is null)
        {
            json.WriteNullValue();
            return;
        }

        json.WriteStartObject();
        json.WritePropertyName("Node");
        Write(node);
        json.WritePropertyName("Services");
        Map(services.Select(static entry => KeyValuePair.Create(entry.Record.Id, entry)), static (json, entry) => json.Write(entry));
        json.WriteEndObject();
    }

    /// <summary>Writes a node with its instances, as <c>/v1/catalog/node-services</c> has them; either is null if there is none.</summary>
    public void WriteNodeServices(NodeEntry? node, IReadOnlyList<ServiceEntry> services)
    {
        json.WriteStartObject();
        json.WritePropertyName("Node");
        if (node is null)
        {
            json.WriteNullValue();
        }
        else
        {
            Write(node);
        }

        json.WritePropertyName("Services");
        if (services.Count == 0)
        {
            json.WriteNullValue();
        }
        else
        {
            Array(services, static (json, entry) => json.Write(entry));
        }

        json.WriteEndObject();
    }

    /// <summary>Writes a node, as <c>/v1/catalog/nodes</c> lists it.</summary>
    public void Write(NodeEntry node)
    {
        json.WriteStartObject();
        WriteNodeFields(node);
        WriteTexts("Meta", node.Record.Meta);
        WriteLocality("Locality", node.Record.Locality);
        WriteIndexes(node.Created, node.Modified);
        json.WriteEndObject();
    }

    /// <summary>Writes an instance with the fields of its node, as <c>/v1/catalog/service</c> lists it.</summary>
    public void Write(Placed placed)
    {
        var service = placed.Service.Record;
        json.WriteStartObject();
        WriteNodeFields(placed.Node);
        WriteTexts("NodeMeta", placed.Node.Record.Meta);
        json.WriteString("ServiceKind", "");
        json.WriteString("ServiceID", service.Id);
        json.WriteString("ServiceName", service.Name);
        WriteTexts("ServiceTags", service.Tags);
        json.WriteString("ServiceAddress", service.Address ?? "");
        WriteAddresses("ServiceTaggedAddresses", service.TaggedAddresses);
        WriteWeights("ServiceWeights", service.Weights);
        WriteTexts("ServiceMeta", service.Meta ?? []);
        json.WriteNumber("ServicePort", service.Port);
        json.WriteBoolean("ServiceEnableTagOverride", service.EnableTagOverride);
        WriteOptional("Service", service);
        WriteMesh("ServiceProxy", "ServiceConnect");
        WriteIndexes(placed.Service.Created, placed.Service.Modified);
        json.WriteEndObject();
    }

    /// <summary>Writes an instance with its node and checks, as <c>/v1/health/service</c> lists it.</summary>
    public void WriteHealth(Placed placed)
    {
        json.WriteStartObject();
        json.WritePropertyName("Node");
        Write(placed.Node);
        json.WritePropertyName("Service");
        Write(placed.Service);
        json.WriteStartArray("Checks");
        foreach (var check in placed.Checks)
        {
            Write(check, placed.Service.Checks.Contains(check) ? placed.Service : placed.Node);
        }

        json.WriteEndArray();
        json.WriteEndObject();
    }

    /// <summary>Writes an instance, as <c>/v1/catalog/node</c> and health queries have it.</summary>
    public void Write(ServiceEntry entry)
    {
        var service = entry.Record;
        json.WriteStartObject();
        json.WriteString("ID", service.Id);
        json.WriteString("Service", service.Name);
        WriteTexts("Tags", service.Tags);
        json.WriteString("Address", service.Address ?? "");
        WriteAddresses("TaggedAddresses", service.TaggedAddresses);
        WriteTexts("Meta", service.Meta);
        json.WriteNumber("Port", service.Port);
        WriteWeights("Weights", service.Weights);
        json.WriteBoolean("EnableTagOverride", service.EnableTagOverride);
        WriteOptional("", service);
        WriteMesh("Proxy", "Connect");
        WriteIndexes(entry.Created, entry.Modified);
        json.WriteEndObject();
    }

    /// <summary>Writes an instance, as the agent lists its own.</summary>
    /// <param name="entry">The instance.</param>
    /// <param name="hash">Changes with the instance; null to leave it out.</param>
    public void WriteAgent(ServiceEntry entry, string? hash = null)
    {
        var service = entry.Record;
        json.WriteStartObject();
        json.WriteString("ID", service.Id);
        json.WriteString("Service", service.Name);
        WriteTexts("Tags", service.Tags);
        WriteTexts("Meta", service.Meta ?? []);
        json.WriteNumber("Port", service.Port);
        json.WriteString("Address", service.Address ?? "");
        WriteAddresses("TaggedAddresses", service.TaggedAddresses);
        WriteWeights("Weights", service.Weights);
        json.WriteBoolean("EnableTagOverride", service.EnableTagOverride);
        WriteOptional("", service);
        if (hash is not null)
        {
            json.WriteString("ContentHash", hash);
        }

        json.WriteEndObject();
    }

    /// <summary>Writes a check.</summary>
    /// <param name="owner">The node or instance that has it.</param>
    /// <param name="isAgent">Whether to use the agent API's form, which has no indexes.</param>
    public void Write(CheckEntry check, CheckedEntry owner, bool isAgent = false)
    {
        json.WriteStartObject();
        WriteCheckFields(check, owner);
        json.WriteString("Type", check.Definition.Type);
        json.WriteStartObject("Definition");
        if (check.Definition.External is { } external)
        {
            ExternalCheckWriter.WriteFields(json, catalog?.CanReadRecord(owner) == true ? external : ExternalCheckWriter.WithoutCredentials(external));
        }

        json.WriteEndObject();
        WriteIndexes(isAgent ? 0 : check.Created, isAgent ? 0 : check.Modified);
        json.WriteEndObject();
    }

    /// <summary>Writes the health of an instance, as <c>/v1/agent/health/service</c> returns it.</summary>
    /// <param name="placed">The instance; null if there is none.</param>
    public void WriteAgentHealth(Placed? placed)
    {
        json.WriteStartObject();
        json.WriteString("AggregatedStatus", placed?.Status ?? CheckDefinition.Critical);
        json.WritePropertyName("Service");
        if (placed is null)
        {
            json.WriteNullValue();
            json.WriteNull("Checks");
            json.WriteEndObject();
            return;
        }

        WriteAgent(placed.Service);
        json.WriteStartArray("Checks");
        foreach (var check in placed.Checks.Where(static check => check.Definition.Id != CheckDefinition.Member))
        {
            json.WriteStartObject();
            WriteCheckFields(check, placed.Service.Checks.Contains(check) ? placed.Service : placed.Node);
            json.WriteString("Type", "");
            json.WriteStartObject("Definition");
            foreach (var time in (ReadOnlySpan<string>)["Interval", "Timeout", "DeregisterCriticalServiceAfter"])
            {
                json.WriteString(time, "0s");
            }

            json.WriteString("HTTP", "");
            json.WriteNull("Header");
            json.WriteString("Method", "");
            json.WriteString("Body", "");
            json.WriteBoolean("TLSSkipVerify", false);
            json.WriteString("TCP", "");
            json.WriteEndObject();
            WriteIndexes(0, 0);
            json.WriteEndObject();
        }

        json.WriteEndArray();
        json.WriteEndObject();
    }

    private void WriteNodeFields(NodeEntry node)
    {
        json.WriteString("ID", node.Record.Id ?? "");
        json.WriteString("Node", node.Record.Name);
        json.WriteString("Address", node.Record.Address);
        json.WriteString("Datacenter", datacenter);
        WriteTexts("TaggedAddresses", node.Record.TaggedAddresses);
    }

    private void WriteCheckFields(CheckEntry check, CheckedEntry owner)
    {
        var service = (owner as ServiceEntry)?.Record;
        json.WriteString("Node", owner.Node);
        json.WriteString("CheckID", check.Definition.Id);
        json.WriteString("Name", check.Definition.Name);
        json.WriteString("Status", check.Status);
        json.WriteString("Notes", check.Definition.Notes ?? "");
        json.WriteString("Output", check.Output);
        json.WriteString("ServiceID", service?.Id ?? "");
        json.WriteString("ServiceName", service?.Name ?? "");
        WriteTexts("ServiceTags", service?.Tags);
    }

    /// <summary>Writes the fields of an instance that later versions of Consul have added, if they are set.</summary>
    private void WriteOptional(string prefix, ServiceRecord service)
    {
        if (service.SocketPath is { } socket)
        {
            json.WriteString(prefix + "SocketPath", socket);
        }

        if (service.Ports is { } ports)
        {
            json.WriteStartArray(prefix + "Ports");
            foreach (var (name, port) in ports)
            {
                json.WriteStartObject();
                json.WriteString("Name", name);
                json.WriteNumber("Port", port.Port);
                json.WriteBoolean("Default", port.IsDefault);
                json.WriteEndObject();
            }

            json.WriteEndArray();
        }

        if (service.Locality is { } locality)
        {
            WriteLocality(prefix + "Locality", locality);
        }
    }

    private void WriteLocality(string name, Locality? locality)
    {
        if (locality is not null)
        {
            json.WriteStartObject(name);
            json.WriteString("Region", locality.Region ?? "");
            json.WriteString("Zone", locality.Zone ?? "");
            json.WriteEndObject();
        }
    }

    private void WriteTexts(string name, string[]? texts)
    {
        json.WriteStartArray(name);
        foreach (var text in texts ?? [])
        {
            json.WriteStringValue(text);
        }

        json.WriteEndArray();
    }

    private void WriteTexts(string name, Dictionary<string, string>? pairs)
    {
        if (pairs is null)
        {
            json.WriteNull(name);
            return;
        }

        json.WriteStartObject(name);
        foreach (var (key, value) in pairs.OrderBy(static pair => pair.Key, StringComparer.Ordinal))
        {
            json.WriteString(key, value);
        }

        json.WriteEndObject();
    }

    private void WriteAddresses(string name, Dictionary<string, ServiceAddress>? addresses)
    {
        if (addresses is not { Count: > 0 })
        {
            return;
        }

        json.WriteStartObject(name);
        foreach (var (purpose, address) in addresses.OrderBy(static pair => pair.Key, StringComparer.Ordinal))
        {
            json.WriteStartObject(purpose);
            json.WriteString("Address", address.Address);
            json.WriteNumber("Port", address.Port);
            json.WriteEndObject();
        }

        json.WriteEndObject();
    }

    private void WriteWeights(string name, ServiceWeights? weights)
    {
        json.WriteStartObject(name);
        json.WriteNumber("Passing", weights?.Passing ?? 1);
        json.WriteNumber("Warning", weights?.Warning ?? 1);
        json.WriteEndObject();
    }

    /// <summary>Writes the fields of the service mesh, which are always empty.</summary>
    private void WriteMesh(string proxy, string connect)
    {
        json.WriteStartObject(proxy);
        json.WriteStartObject("MeshGateway");
        json.WriteEndObject();
        json.WriteStartObject("Expose");
        json.WriteEndObject();
        json.WriteEndObject();
        json.WriteStartObject(connect);
        json.WriteEndObject();
    }

    private void WriteIndexes(long created, long modified)
    {
        json.WriteNumber("CreateIndex", created);
        json.WriteNumber("ModifyIndex", modified);
    }
}
