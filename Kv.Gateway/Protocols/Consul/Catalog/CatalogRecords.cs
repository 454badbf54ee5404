using System.Text.Json.Serialization;

namespace Kv.Gateway.Consul.Catalog;

/// <summary>A node as the store has it.</summary>
/// <param name="Name">As it was registered; the key has it in lower case.</param>
/// <param name="Address">An IP address or a host name.</param>
/// <param name="Id">A UUID; null for a node that was registered without one.</param>
/// <param name="TaggedAddresses">More addresses, by purpose.</param>
/// <param name="Meta">Pairs that queries select by.</param>
/// <param name="Checks">Checks of the node itself.</param>
internal sealed record NodeRecord(
    string Name, string Address, string? Id = null, Dictionary<string, string>? TaggedAddresses = null, Dictionary<string, string>? Meta = null, CheckDefinition[]? Checks = null);

/// <summary>An instance of a service as the store has it.</summary>
/// <param name="Id">Its id, unique on its node.</param>
/// <param name="Name">The service's name.</param>
/// <param name="Node">The node that it was registered at.</param>
/// <param name="Address">An IP address or a host name; null for the node's.</param>
/// <param name="Port">Its port; 0 without.</param>
/// <param name="Tags">In the order given.</param>
/// <param name="Meta">Pairs that clients read.</param>
/// <param name="TaggedAddresses">More addresses, by purpose.</param>
/// <param name="Weights">Its share of calls, for SRV records; null for 1.</param>
/// <param name="EnableTagOverride">Kept for clients that ask; nothing here changes tags.</param>
/// <param name="Checks">What tells whether it is healthy.</param>
internal sealed record ServiceRecord(
    string Id, string Name, string Node, string? Address = null, int Port = 0, string[]? Tags = null, Dictionary<string, string>? Meta = null,
    Dictionary<string, ServiceAddress>? TaggedAddresses = null, ServiceWeights? Weights = null, bool EnableTagOverride = false, CheckDefinition[]? Checks = null);

/// <summary>One of several addresses of an instance.</summary>
internal sealed record ServiceAddress(string Address, int Port = 0);

/// <summary>Shares of calls for an instance that passes its checks, and for one with a warning.</summary>
internal sealed record ServiceWeights(int Passing, int Warning = 0);

/// <summary>A health check.</summary>
/// <param name="Id">Its id, unique on its node.</param>
/// <param name="Name">For people.</param>
/// <param name="Type"><c>ttl</c>, <c>http</c>, <c>tcp</c>, <c>grpc</c> or <c>maintenance</c>; empty for one whose state is only told.</param>
/// <param name="Notes">For people.</param>
/// <param name="Status">The status until the first result; null for critical.</param>
/// <param name="Ttl">Time after which it is critical unless a client reports.</param>
/// <param name="Interval">Time between two calls.</param>
/// <param name="Timeout">Longest wait for an answer; null for 10 s.</param>
/// <param name="DeregisterAfter">Time after which a critical service is removed; null for never.</param>
/// <param name="Target">URL, <c>host:port</c>, or <c>host:port/service</c> that is called.</param>
/// <param name="Method">HTTP method; null for GET.</param>
/// <param name="Header">HTTP headers to send.</param>
/// <param name="Body">HTTP body to send.</param>
/// <param name="UseTls">Whether a gRPC check uses TLS.</param>
/// <param name="SkipVerify">Whether any certificate is accepted.</param>
/// <param name="SuccessBeforePassing">Good results in a row that it takes to pass; 0 and 1 are the same.</param>
/// <param name="FailuresBeforeCritical">Bad results in a row that it takes to be critical; 0 and 1 are the same.</param>
internal sealed record CheckDefinition(
    string Id, string Name, string Type, string? Notes = null, string? Status = null, TimeSpan? Ttl = null, TimeSpan? Interval = null, TimeSpan? Timeout = null,
    TimeSpan? DeregisterAfter = null, string? Target = null, string? Method = null, Dictionary<string, string[]>? Header = null, string? Body = null,
    bool UseTls = false, bool SkipVerify = false, int SuccessBeforePassing = 0, int FailuresBeforeCritical = 0)
{
    public const string Passing = "passing", Warning = "warning", Critical = "critical", Maintenance = "maintenance";

    public const string TtlType = "ttl", HttpType = "http", TcpType = "tcp", GrpcType = "grpc";

    /// <summary>Ids of the checks that maintenance mode adds.</summary>
    public const string NodeMaintenance = "_node_maintenance", ServiceMaintenance = "_service_maintenance:";

    /// <summary>Id of the check that a running member keeps passing.</summary>
    public const string Member = "serfHealth";

    /// <summary>Whether members call its target.</summary>
    [JsonIgnore]
    public bool IsCalled => Interval is not null && Target is not null;
}

/// <summary>The newest result of a check.</summary>
/// <param name="Status"><c>passing</c>, <c>warning</c> or <c>critical</c>.</param>
/// <param name="Output">What was answered, for people.</param>
/// <param name="At">When it was written.</param>
internal sealed record CheckState(string Status, string Output, DateTimeOffset At);

/// <summary>Reads and writes the records by generated code. What has its default value is left out.</summary>
[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault, RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(NodeRecord))]
[JsonSerializable(typeof(ServiceRecord))]
[JsonSerializable(typeof(CheckState))]
internal sealed partial class CatalogJson : JsonSerializerContext;
