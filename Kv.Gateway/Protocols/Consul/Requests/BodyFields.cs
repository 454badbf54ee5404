using System.Text.Json;

namespace Kv.Gateway.Consul.Requests;

/// <summary>Lists the fields of each JSON body, and refuses a field that asks for an unsupported feature.</summary>
/// <remarks>
/// Clients send the zero values of fields that they do not use, so an empty field never counts. As in Consul, an unknown field is an error in the
/// agent's registrations. Elsewhere it has no effect, and the response lists it: see <see cref="ConsulRequest.ReportIgnored"/>.
/// </remarks>
internal static class BodyFields
{
    private const string NoMesh = "there is no service mesh here";

    private static readonly Shape _weights = new("Passing Warning"), _locality = new("Region Zone"), _ports = new("Name Port Default");

    private static readonly Shape _agentCheck = new(
        "ID CheckID Name Status Notes ServiceID Script Args ScriptArgs DockerContainerID HTTP Header Method Body DisableRedirects TCP TCPUseTLS "
            + "GRPC GRPCUseTLS TLSSkipVerify TLSServerName Interval Timeout TTL SuccessBeforePassing FailuresBeforeWarning FailuresBeforeCritical "
            + "DeregisterCriticalServiceAfter OutputMaxSize",
        Unsupported: "UDP H2PING OSService AliasNode AliasService", Unused: "Token Shell H2PingUseTLS", IsStrict: true);

    private static readonly Shape _agentService = new(
        "Kind ID Name Tags Address TaggedAddresses Meta Port SocketPath EnableTagOverride", Unused: "Token", IsStrict: true,
        Nested: [("Check", _agentCheck), ("Checks", _agentCheck), ("Weights", _weights), ("Locality", _locality), ("Ports", _ports)]);

    private static readonly Shape _definition = new(
        "HTTP Header Method Body TLSServerName TLSSkipVerify TCP TCPUseTLS UDP GRPC GRPCUseTLS OSService Interval Timeout DeregisterCriticalServiceAfter",
        Unsupported: "SessionName");

    // The unused fields are those that only responses have. They return when a client registers an entry that it has read.
    private static readonly Shape _catalogCheck = new(
        "Node CheckID Name Status Notes Output ServiceID Type",
        Unused: "ServiceName ServiceTags Interval Timeout CreateIndex ModifyIndex", Nested: [("Definition", _definition)]);

    private static readonly Shape _catalogService = new(
        "Kind ID Service Tags Address TaggedAddresses Meta Port SocketPath EnableTagOverride", Unused: "CreateIndex ModifyIndex ContentHash Datacenter",
        Nested: [("Weights", _weights), ("Locality", _locality), ("Ports", _ports)]);

    private static readonly Dictionary<string, Shape> _routes = new(StringComparer.Ordinal)
    {
        ["/v1/agent/service/register"] = _agentService,
        ["/v1/agent/check/register"] = _agentCheck,
        ["/v1/agent/check/update/"] = new("Status Output"),
        ["/v1/catalog/register"] = new(
            "Datacenter ID Node Address TaggedAddresses NodeMeta SkipNodeUpdate",
            Nested: [("Service", _catalogService), ("Check", _catalogCheck), ("Checks", _catalogCheck), ("Locality", _locality)]),
        ["/v1/catalog/deregister"] = new("Datacenter Node ServiceID CheckID"),
        ["/v1/session/create"] = new("Name Node LockDelay Behavior TTL Checks NodeChecks", Nested: [("ServiceChecks", new("ID"))]),
        ["/v1/txn"] = new("Node Service Check", Unsupported: "Session", Nested: [("KV", new("Verb Key Value Flags Index Session"))]),
    };

    /// <summary>Checks the body of a request.</summary>
    /// <exception cref="ConsulRefusal">A field asks for an unsupported feature.</exception>
    /// <exception cref="FormatException">A field is unknown, and Consul refuses it too.</exception>
    public static void Check(ConsulRequest request, JsonElement body) => Check(request, body, _routes[request.Route]);

    /// <summary>Checks an object, or each object of an array. The readers report values of the wrong type.</summary>
    private static void Check(ConsulRequest request, JsonElement json, Shape shape)
    {
        if (json.ValueKind == JsonValueKind.Array)
        {
            foreach (var item in json.EnumerateArray())
            {
                Check(request, item, shape);
            }
        }
        else if (json.ValueKind == JsonValueKind.Object)
        {
            foreach (var field in json.EnumerateObject())
            {
                Check(request, field, shape);
            }
        }
    }

    private static void Check(ConsulRequest request, JsonProperty field, Shape shape)
    {
        // The agent's registrations may be in snake case.
        var name = shape.IsStrict ? field.Name.Replace("_", "", StringComparison.Ordinal) : field.Name;
        if (Array.Find(shape.Nested ?? [], nested => Has(nested.Name, name)).Shape is { } inner)
        {
            Check(request, field.Value, inner);
        }
        else if (Has("Namespace Partition", name))
        {
            var value = field.Value.ValueKind == JsonValueKind.Null ? "" : field.Value.ToString();
            QueryParameters.CheckDefault("field", field.Name, value, Has("Namespace", name) ? "Namespaces" : "Partitions");
        }
        else if (Has("Proxy Connect", name))
        {
            if (!field.Value.IsEmpty() || HasSidecar(field.Value))
            {
                throw ConsulRefusal.BadRequest($"{field.Name} is not supported: {NoMesh}");
            }
        }
        else if (Has(shape.Unsupported, name) || Has("PeerName", name))
        {
            if (!field.Value.IsEmpty())
            {
                throw ConsulRefusal.BadRequest($"Invalid {(ReferenceEquals(shape, _agentCheck) ? "check" : "field")}: {field.Name} is not supported");
            }
        }
        else if (!Has(shape.Honoured, name))
        {
            if (shape.IsStrict && !Has(shape.Unused, name))
            {
                throw new FormatException($"json: unknown field \"{field.Name}\"");
            }

            if (!field.Value.IsEmpty())
            {
                request.ReportIgnored(field.Name);
            }
        }
    }

    /// <summary>An empty <c>SidecarService</c> asks for a sidecar with default settings.</summary>
    private static bool HasSidecar(JsonElement connect) =>
        connect.ValueKind == JsonValueKind.Object && (connect.Find("SidecarService") ?? connect.Find("sidecar_service")) is not null;

    private static bool Has(string names, string name)
    {
        foreach (var range in names.AsSpan().Split(' '))
        {
            if (name.Length > 0 && names.AsSpan(range).Equals(name, StringComparison.OrdinalIgnoreCase))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>The fields of an object. Names are separated by spaces.</summary>
    /// <param name="Honoured">The fields that the route's reader handles.</param>
    /// <param name="Unsupported">The fields that must be empty.</param>
    /// <param name="Unused">The fields that Consul accepts and does not use.</param>
    /// <param name="Nested">The fields that hold further objects.</param>
    /// <param name="IsStrict">Whether an unknown field is an error.</param>
    private sealed record Shape(
        string Honoured, string Unsupported = "", string Unused = "", (string Name, Shape Shape)[]? Nested = null, bool IsStrict = false);
}
