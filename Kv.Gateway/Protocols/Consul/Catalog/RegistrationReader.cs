using System.Net;
using System.Net.Sockets;
using System.Text.Json;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Gateway.Consul.Requests;

namespace Kv.Gateway.Consul.Catalog;

/// <summary>Parses and validates the services, checks and nodes in requests. Errors have Consul's texts.</summary>
/// <remarks>Field names may also be in snake case, as some clients send them: <c>deregister_critical_service_after</c>.</remarks>
internal static class RegistrationReader
{
    private const int MaxPairs = 64, MaxKeyLength = 128, MaxValueLength = 512;

    /// <summary>The minimum check interval, and the minimum <c>DeregisterCriticalServiceAfter</c>.</summary>
    private static readonly TimeSpan _minInterval = TimeSpan.FromSeconds(1), _minRemoval = TimeSpan.FromMinutes(1);

    private static readonly string[] _serviceFields =
    [
        "Kind", "ID", "Name", "Tags", "Address", "TaggedAddresses", "Meta", "Port", "Check", "Checks",
        "Weights", "Token", "EnableTagOverride", "Proxy", "Connect", "Namespace",
    ];

    private static readonly string[] _checkFields =
    [
        "ID", "CheckID", "Name", "Status", "Notes", "ServiceID", "Token", "Script", "Args", "ScriptArgs", "HTTP",
        "Header", "Method", "Body", "TCP", "UDP", "H2PING", "OSService", "Interval",
        "AliasNode", "AliasService", "DockerContainerID", "Shell", "GRPC", "GRPCUseTLS", "TLSSkipVerify",
        "TLSServerName", "Timeout", "TTL", "SuccessBeforePassing", "FailuresBeforeCritical",
        "FailuresBeforeWarning", "DisableRedirects", "DeregisterCriticalServiceAfter", "OutputMaxSize", "Namespace",
    ];

    /// <summary>Reads the body of <c>/v1/agent/service/register</c>.</summary>
    /// <param name="json">The body.</param>
    /// <param name="node">The node to register the service at.</param>
    /// <param name="caller">The client's address, which is the default for the service's; null for a client on this machine.</param>
    /// <exception cref="FormatException">A field has the wrong type.</exception>
    /// <exception cref="ConsulRefusal">A value is not allowed.</exception>
    public static ServiceRecord Service(JsonElement json, string node, IPAddress? caller)
    {
        json = WithoutUnderscores(json, _serviceFields);
        var name = json.Text("Name") is { Length: > 0 } given ? given : throw ConsulRefusal.BadRequest("Missing service name");
        RefuseMesh(json);
        var id = json.Text("ID") is { Length: > 0 } own ? own : name;
        var checks = new List<JsonElement>();
        if (json.Find("Check") is { } single)
        {
            checks.Add(single);
        }

        checks.AddRange(json.List("Checks"));
        var (address, port) = (json.Text("Address") is { Length: > 0 } host ? host : caller?.ToString(), Port(json, "Port"));
        return new ServiceRecord(
            id, name, node, address, port, Tags(json, "Tags"), Meta(json, "Meta", "Invalid Service Meta"),
            Tagged(json, address, port), Weights(json), json.Flag("EnableTagOverride"),
            checks.Count == 0 ? null : [.. checks.Select((check, i) => Check(
                check, checks.Count == 1 ? $"service:{id}" : $"service:{id}:{i + 1}", $"Service '{name}' check", out _))]);
    }

    /// <summary>Reads a check.</summary>
    /// <param name="json">A check in a service, or the body of <c>/v1/agent/check/register</c>.</param>
    /// <param name="defaultId">The default id; null to use the name.</param>
    /// <param name="defaultName">The default name; null if a name is required.</param>
    /// <param name="service">The id of the check's service; empty for none.</param>
    public static CheckDefinition Check(JsonElement json, string? defaultId, string? defaultName, out string service)
    {
        json = WithoutUnderscores(json, _checkFields);
        var name = json.Text("Name") is { Length: > 0 } given ? given : defaultName ?? throw ConsulRefusal.BadRequest("Missing check name");
        var status = json.Text("Status");
        if (status is not ("" or CheckDefinition.Passing or CheckDefinition.Warning or CheckDefinition.Critical))
        {
            throw ConsulRefusal.BadRequest(defaultName is null ? "Bad check status" : "Status for checks must 'passing', 'warning', 'critical'");
        }

        if (json.Text("Script").Length > 0 || json.List("Args").Any() || json.List("ScriptArgs").Any() || json.Text("DockerContainerID").Length > 0)
        {
            throw ConsulRefusal.Error("Scripts are disabled on this agent from remote calls; members run none. Use an HTTP, TCP, gRPC or TTL check");
        }

        foreach (var other in (ReadOnlySpan<string>)["UDP", "H2PING", "OSService", "AliasNode", "AliasService", "TLSServerName"])
        {
            if (json.Text(other).Length > 0)
            {
                throw Invalid($"{other} is not supported");
            }
        }

        if (json.Number("FailuresBeforeWarning") > 0 || json.Flag("DisableRedirects"))
        {
            throw Invalid("FailuresBeforeWarning and DisableRedirects are not supported");
        }

        var (http, tcp, grpc) = (json.Text("HTTP"), json.Text("TCP"), json.Text("GRPC"));
        var (interval, ttl) = (json.Duration("Interval") ?? TimeSpan.Zero, json.Duration("TTL") ?? TimeSpan.Zero);
        var target = http.Length > 0 ? http : tcp.Length > 0 ? tcp : grpc;
        if (interval > TimeSpan.Zero && ttl > TimeSpan.Zero)
        {
            throw Invalid("Interval and TTL cannot both be specified");
        }

        if (target.Length > 0 ? interval <= TimeSpan.Zero : ttl <= TimeSpan.Zero)
        {
            throw Invalid(target.Length > 0 ? "Interval must be > 0 for Script, HTTP, or TCP checks" : "TTL must be > 0 for TTL checks");
        }

        service = json.Text("ServiceID");
        return new CheckDefinition(
            json.Text("CheckID") is { Length: > 0 } id ? id : json.Text("ID") is { Length: > 0 } other2 ? other2 : defaultId ?? name, name,
            http.Length > 0
                ? CheckDefinition.HttpType
                : tcp.Length > 0 ? CheckDefinition.TcpType : grpc.Length > 0 ? CheckDefinition.GrpcType : CheckDefinition.TtlType,
            OrNull(json.Text("Notes")), OrNull(status),
            Ttl: ttl > TimeSpan.Zero ? ttl : null,
            Interval: target.Length == 0 ? null : interval < _minInterval ? _minInterval : interval,
            Timeout: json.Duration("Timeout") is { } timeout && timeout > TimeSpan.Zero ? timeout : null,
            DeregisterAfter: json.Duration("DeregisterCriticalServiceAfter") is not { } removal || removal <= TimeSpan.Zero
                ? null
                : removal < _minRemoval ? _minRemoval : removal,
            Target: OrNull(target), Method: OrNull(json.Text("Method")), Header: Headers(json), Body: OrNull(json.Text("Body")),
            UseTls: json.Flag("GRPCUseTLS"), SkipVerify: json.Flag("TLSSkipVerify"),
            SuccessBeforePassing: Small(json, "SuccessBeforePassing"), FailuresBeforeCritical: Small(json, "FailuresBeforeCritical"));
    }

    /// <summary>Reads the service in the body of <c>/v1/catalog/register</c>.</summary>
    public static ServiceRecord CatalogService(JsonElement json, string node)
    {
        var name = json.Text("Service");
        var id = json.Text("ID") is { Length: > 0 } own ? own : name;
        if (name.Length == 0)
        {
            throw ConsulRefusal.Error("Must provide service name with ID");
        }

        RefuseMesh(json);
        return new ServiceRecord(
            id, name, node, OrNull(json.Text("Address")), Port(json, "Port"), Tags(json, "Tags"), Meta(json, "Meta", "Invalid Service Meta"),
            Tagged(json, null, 0), Weights(json), json.Flag("EnableTagOverride"));
    }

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

    /// <summary>Removes the underscores from field names, and rejects unknown fields.</summary>
    /// <exception cref="FormatException">A field is unknown.</exception>
    private static JsonElement WithoutUnderscores(JsonElement json, string[] known)
    {
        if (json.ValueKind != JsonValueKind.Object)
        {
            return json;                                       // reading a field reports the error
        }

        var isPlain = true;
        foreach (var field in json.EnumerateObject())
        {
            var name = field.Name.Replace("_", "", StringComparison.Ordinal);
            isPlain &= name.Length == field.Name.Length;
            if (!known.Contains(name, StringComparer.OrdinalIgnoreCase))
            {
                throw new FormatException($"json: unknown field \"{field.Name}\"");
            }
        }

        return isPlain ? json : Rename(json);
    }

    private static JsonElement Rename(JsonElement json)
    {
        using var text = new MemoryStream();
        using (var writer = new Utf8JsonWriter(text))
        {
            writer.WriteStartObject();
            foreach (var field in json.EnumerateObject())
            {
                writer.WritePropertyName(field.Name.Replace("_", "", StringComparison.Ordinal));
                field.Value.WriteTo(writer);
            }

            writer.WriteEndObject();
        }

        var reader = new Utf8JsonReader(text.ToArray());
        return JsonElement.ParseValue(ref reader);
    }

    private static void RefuseMesh(JsonElement json)
    {
        if (json.Text("Kind") is { Length: > 0 } kind)
        {
            throw ConsulRefusal.BadRequest($"Invalid service kind \"{kind}\": there is no service mesh here");
        }

        foreach (var field in (ReadOnlySpan<string>)["Proxy", "Connect"])
        {
            if (json.Find(field) is { ValueKind: JsonValueKind.Object } mesh
                && mesh.EnumerateObject().Any(static part => part.Value.ValueKind is not (JsonValueKind.Null or JsonValueKind.False or JsonValueKind.Object)))
            {
                throw ConsulRefusal.BadRequest($"{field} is not supported: there is no service mesh here");
            }
        }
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
        if (json.Find("TaggedAddresses") is { ValueKind: JsonValueKind.Object } given)
        {
            foreach (var field in given.EnumerateObject())
            {
                tagged[field.Name] = new ServiceAddress(field.Value.Text("Address"), Port(field.Value, "Port"));
            }
        }

        if (address is not null && IPAddress.TryParse(address, out var ip))
        {
            var family = ip.AddressFamily == AddressFamily.InterNetwork ? "ipv4" : "ipv6";
            tagged.TryAdd($"lan_{family}", new ServiceAddress(address, port));
            tagged.TryAdd($"wan_{family}", new ServiceAddress(address, port));
        }

        return tagged.Count == 0 ? null : tagged;
    }

    private static Dictionary<string, string[]>? Headers(JsonElement json)
    {
        if (json.Find("Header") is not { ValueKind: JsonValueKind.Object } given)
        {
            return null;
        }

        var headers = given.EnumerateObject().ToDictionary(static field => field.Name, field => given.Texts(field.Name));
        return headers.Count == 0 ? null : headers;
    }

    private static string[]? Tags(JsonElement json, string name) => json.Texts(name) is { Length: > 0 } tags ? tags : null;

    private static int Port(JsonElement json, string name) =>
        json.Number(name) is >= 0 and <= ushort.MaxValue and var port
            ? (int)port
            : throw ConsulRefusal.BadRequest($"Invalid {name}: it must be between 0 and 65535");

    private static int Small(JsonElement json, string name) => (int)Math.Clamp(json.Number(name), 0, 1000);

    private static string? OrNull(string text) => text.Length == 0 ? null : text;

    private static ConsulRefusal Invalid(string reason) => ConsulRefusal.BadRequest($"Invalid check: {reason}");
}
