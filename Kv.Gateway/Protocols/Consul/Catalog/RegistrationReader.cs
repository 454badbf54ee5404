using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Gateway.Consul.Requests;

namespace Kv.Gateway.Consul.Catalog;

/// <summary>Parses and validates the services and nodes in requests. Errors have Consul's texts.</summary>
/// <remarks><see cref="BodyFields"/> has refused the unsupported fields.</remarks>
internal static class RegistrationReader
{
    private const int MaxPairs = 64, MaxKeyLength = 128, MaxValueLength = 512;

    /// <summary>Reads the body of <c>/v1/agent/service/register</c>.</summary>
    /// <param name="json">The body.</param>
    /// <param name="node">The node to register the service at.</param>
    /// <param name="caller">The client's address, which is the default for the service's; null for a client on this machine.</param>
    /// <param name="reportIgnored">Receives the name of a field that has no effect.</param>
    /// <exception cref="FormatException">A field has the wrong type.</exception>
    /// <exception cref="ConsulRefusal">A value is not allowed.</exception>
    public static ServiceRecord Service(JsonElement json, string node, IPAddress? caller, Action<string>? reportIgnored = null)
    {
        json = json.WithoutUnderscores();
        var name = json.TextOrNull("Name") ?? throw ConsulRefusal.BadRequest("Missing service name");
        var service = Instance(json, name, node, json.TextOrNull("Address") ?? caller?.ToString());
        var checks = CheckReader.ChecksIn(json);
        if (checks.Exists(check => check.WithoutUnderscores().TextOrNull("ServiceID") is { } other && other != service.Id))
        {
            reportIgnored?.Invoke("ServiceID");                // a check belongs to the service that contains it
        }

        return service with
        {
            TaggedAddresses = Tagged(json, service.Address, service.Port),
            Weights = Weights(json),
            Checks = checks.Count == 0 ? null : [.. checks.Select((check, i) => CheckReader.Read(
                check, checks.Count == 1 ? $"service:{service.Id}" : $"service:{service.Id}:{i + 1}", $"Service '{name}' check", out _))],
        };
    }

    /// <summary>Reads the service in the body of <c>/v1/catalog/register</c>. Go's client sends weights of 0 when it has none.</summary>
    public static ServiceRecord CatalogService(JsonElement json, string node) =>
        Instance(json, json.TextOrNull("Service") ?? throw ConsulRefusal.Error("Must provide service name with ID"), node, json.TextOrNull("Address")) with
        {
            TaggedAddresses = Tagged(json, null, 0),
            Weights = json.Find("Weights")?.IsEmpty() == false ? Weights(json) : null,
        };

    /// <summary>Reads the field <c>Locality</c> of a node or a service; null if it is empty.</summary>
    public static Locality? Locality(JsonElement json) =>
        json.Find("Locality") is { } given && !given.IsEmpty() ? new Locality(given.TextOrNull("Region"), given.TextOrNull("Zone")) : null;

    /// <summary>Reads metadata; null if there is none.</summary>
    public static Dictionary<string, string>? Meta(JsonElement json, string field, string failure)
    {
        var pairs = json.TextMap(field);
        if (pairs.Count > MaxPairs)
        {
            throw ConsulRefusal.BadRequest($"{failure}: Node metadata cannot contain more than {MaxPairs} key/value pairs");
        }

        foreach (var (key, value) in pairs)
        {
            var wrong = key.Length == 0 ? "Key cannot be blank"
                : !key.All(static letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '_') ? "Key contains invalid characters"
                : key.Length > MaxKeyLength ? $"Key is too long (limit: {MaxKeyLength} characters)"
                : value.Length > MaxValueLength ? $"Value is too long (limit: {MaxValueLength} characters)"
                : null;
            if (wrong is not null)
            {
                throw ConsulRefusal.BadRequest($"{failure}: Couldn't load metadata pair ('{key}', '{value}'): {wrong}");
            }
        }

        return pairs.Count == 0 ? null : new Dictionary<string, string>(pairs);
    }

    /// <summary>Reads a map of strings; null if it is empty.</summary>
    public static Dictionary<string, string>? Pairs(JsonElement json, string field) =>
        json.TextMap(field) is { Count: > 0 } pairs ? new Dictionary<string, string>(pairs) : null;

    /// <summary>Reads the fields that both kinds of registration treat alike.</summary>
    private static ServiceRecord Instance(JsonElement json, string name, string node, string? address)
    {
        if (json.Text("Kind") is { Length: > 0 } kind)
        {
            throw ConsulRefusal.BadRequest($"Invalid service kind \"{kind}\": there is no service mesh here");
        }

        var (port, ports, socket) = (Port(json, "Port"), Ports(json), json.TextOrNull("SocketPath"));
        if (ports?.Values.Single(static named => named.IsDefault).Port is { } main)
        {
            port = port == 0 || port == main ? main : throw ConsulRefusal.BadRequest("Invalid Ports: Port must be 0 or the default port");
        }

        return new ServiceRecord(
            json.TextOrNull("ID") ?? name, name, node, address, port, Tags(json, "Tags"), Meta(json, "Meta", "Invalid Service Meta"),
            EnableTagOverride: json.Flag("EnableTagOverride"), Locality: Locality(json), SocketPath: socket, Ports: ports);
    }

    private static Dictionary<string, NamedPort>? Ports(JsonElement json)
    {
        var ports = new Dictionary<string, NamedPort>();
        foreach (var given in json.List("Ports"))
        {
            var port = new NamedPort(Port(given, "Port"), given.Flag("Default"));
            if (given.TextOrNull("Name") is not { } name || port.Port == 0 || !ports.TryAdd(name, port))
            {
                throw ConsulRefusal.BadRequest("Invalid Ports: each port must have a number and a unique name");
            }
        }

        return ports.Count == 0 ? null
            : ports.Values.Count(static port => port.IsDefault) == 1 ? ports
            : throw ConsulRefusal.BadRequest("Invalid Ports: exactly one port must be the default");
    }

    private static ServiceWeights? Weights(JsonElement json)
    {
        if (json.Find("Weights") is not { } weights)
        {
            return null;
        }

        var (passing, warning) = (weights.Number("Passing"), weights.Number("Warning"));
        return passing < 1 ? throw ConsulRefusal.BadRequest("Invalid Weights: Passing must be greater than 0")
            : warning < 0 ? throw ConsulRefusal.BadRequest("Invalid Weights: Warning must be greater or equal than 0")
            : passing > ushort.MaxValue || warning > ushort.MaxValue ? throw ConsulRefusal.BadRequest("Invalid Weights: DNS Weight must be between 0 and 65535")
            : new ServiceWeights((int)passing, (int)warning);
    }

    /// <summary>Reads the tagged addresses. An IP address is added under its <c>lan_</c> and <c>wan_</c> tags.</summary>
    private static Dictionary<string, ServiceAddress>? Tagged(JsonElement json, string? address, int port)
    {
        var tagged = new Dictionary<string, ServiceAddress>();
        foreach (var field in json.MapOrEmpty("TaggedAddresses", "map[string]structs.ServiceAddress"))
        {
            tagged[field.Name] = new ServiceAddress(field.Value.Text("Address"), Port(field.Value, "Port"));
        }

        if (address is not null && IPAddress.TryParse(address, out var ip))
        {
            var family = ip.AddressFamily == AddressFamily.InterNetwork ? "ipv4" : "ipv6";
            tagged.TryAdd($"lan_{family}", new ServiceAddress(address, port));
            tagged.TryAdd($"wan_{family}", new ServiceAddress(address, port));
        }

        return tagged.Count == 0 ? null : tagged;
    }

    private static string[]? Tags(JsonElement json, string name) => json.Texts(name) is { Length: > 0 } tags ? tags : null;

    private static int Port(JsonElement json, string name) =>
        json.Number(name) is >= 0 and <= ushort.MaxValue and var port
            ? (int)port
            : throw ConsulRefusal.BadRequest($"Invalid {name}: it must be between 0 and 65535");
}
