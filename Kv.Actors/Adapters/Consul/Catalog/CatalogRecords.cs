using System.Text.Json.Serialization;

namespace Kv.Actors.Adapters.Consul.Catalog;

/// <summary>The stored form of a node.</summary>
/// <param name="Name">The name as it was registered. The key has it in lower case.</param>
/// <param name="Address">An IP address or a host name.</param>
/// <param name="Id">A UUID; null for a node that was registered without one.</param>
/// <param name="TaggedAddresses">Further addresses by tag, such as <c>lan</c>.</param>
/// <param name="Meta">Metadata that queries can filter by.</param>
/// <param name="Checks">Checks of the node itself.</param>
/// <param name="Locality">The region and zone; null if the client gave none.</param>
internal sealed record NodeRecord(
    string Name, string Address, string? Id = null, Dictionary<string, string>? TaggedAddresses = null,
    Dictionary<string, string>? Meta = null, CheckDefinition[]? Checks = null, Locality? Locality = null);

/// <summary>The stored form of a service instance.</summary>
/// <param name="Id">Unique on the node.</param>
/// <param name="Name">The service's name.</param>
/// <param name="Node">The node at which the instance was registered.</param>
/// <param name="Address">An IP address or a host name; null for the node's.</param>
/// <param name="Port">0 if there is none.</param>
/// <param name="Tags">In the order of the registration.</param>
/// <param name="Meta">Metadata for clients.</param>
/// <param name="TaggedAddresses">Further addresses by tag, such as <c>lan_ipv4</c>.</param>
/// <param name="Weights">The weights in SRV records; null for 1.</param>
/// <param name="EnableTagOverride">Is stored and returned, but has no effect.</param>
/// <param name="Checks">The health checks of the instance.</param>
/// <param name="Locality">The region and zone; null if the client gave none.</param>
/// <param name="SocketPath">The Unix socket of an instance that has no port.</param>
/// <param name="Ports">Named ports. <paramref name="Port"/> is then the default port.</param>
/// <param name="Origin">The machine that registered the instance through the agent API; null if unknown, as in the records of 0.1.0.</param>
internal sealed record ServiceRecord(
    string Id, string Name, string Node, string? Address = null, int Port = 0, string[]? Tags = null, Dictionary<string, string>? Meta = null,
    Dictionary<string, ServiceAddress>? TaggedAddresses = null, ServiceWeights? Weights = null,
    bool EnableTagOverride = false, CheckDefinition[]? Checks = null, Locality? Locality = null, string? SocketPath = null,
    Dictionary<string, NamedPort>? Ports = null, string? Origin = null);

/// <summary>The location of a node or an instance. It is only stored and returned.</summary>
internal sealed record Locality(string? Region = null, string? Zone = null);

/// <summary>One of several ports of an instance.</summary>
internal readonly record struct NamedPort(int Port, bool IsDefault);

/// <summary>A tagged address of an instance.</summary>
internal sealed record ServiceAddress(string Address, int Port = 0);

/// <summary>The weights of an instance while it is passing and while it is warning.</summary>
internal sealed record ServiceWeights(int Passing, int Warning = 0);

/// <summary>A health check.</summary>
/// <param name="Id">Unique on the node.</param>
/// <param name="Name">A display name.</param>
/// <param name="Type"><c>ttl</c>, <c>http</c>, <c>tcp</c>, <c>grpc</c> or <c>maintenance</c>; empty if the status is only reported.</param>
/// <param name="Notes">Free text.</param>
/// <param name="Status">The status until the first result; null for critical.</param>
/// <param name="Ttl">The check turns critical if no client reports for this long.</param>
/// <param name="Interval">The time between two runs.</param>
/// <param name="Timeout">The timeout of one run; null for 10 s.</param>
/// <param name="DeregisterAfter">The instance is deregistered when the check has been critical for this long; null for never.</param>
/// <param name="Target">A URL, <c>host:port</c> or <c>host:port/service</c>.</param>
/// <param name="Method">The HTTP method; null for GET.</param>
/// <param name="Header">The HTTP headers to send.</param>
/// <param name="Body">The HTTP body to send.</param>
/// <param name="UseTls">Whether a gRPC or TCP check uses TLS.</param>
/// <param name="SkipVerify">Whether any certificate is accepted.</param>
/// <param name="SuccessBeforePassing">The consecutive successes after which the check passes; 0 counts as 1.</param>
/// <param name="FailuresBeforeCritical">The consecutive failures after which the check is critical; 0 counts as 1.</param>
/// <param name="FailuresBeforeWarning">The consecutive failures after which the check is in the warning state; 0 for never.</param>
/// <param name="ServerName">The name to send and verify in the TLS handshake; null for the target's host.</param>
/// <param name="DisableRedirects">Whether a redirect counts as the response of an HTTP check.</param>
/// <param name="MaxOutputBytes">Longer output is truncated; 0 for the default.</param>
/// <param name="External">The definition of a check that another program runs.</param>
/// <param name="Origin">For a check that was added to a node, or to an instance of an unknown machine, the machine that registered it; null if unknown.</param>
internal sealed record CheckDefinition(
    string Id, string Name, string Type, string? Notes = null, string? Status = null, TimeSpan? Ttl = null, TimeSpan? Interval = null, TimeSpan? Timeout = null,
    TimeSpan? DeregisterAfter = null, string? Target = null, string? Method = null, Dictionary<string, string[]>? Header = null, string? Body = null,
    bool UseTls = false, bool SkipVerify = false, int SuccessBeforePassing = 0, int FailuresBeforeCritical = 0, int FailuresBeforeWarning = 0,
    string? ServerName = null, bool DisableRedirects = false, int MaxOutputBytes = 0, ExternalCheck? External = null, string? Origin = null)
{
    public const string Passing = "passing", Warning = "warning", Critical = "critical", Maintenance = "maintenance";

    public const string TtlType = "ttl", HttpType = "http", TcpType = "tcp", GrpcType = "grpc";

    /// <summary>The ids of the checks that maintenance mode adds.</summary>
    public const string NodeMaintenance = "_node_maintenance", ServiceMaintenance = "_service_maintenance:";

    /// <summary>The id of the check that passes while a member runs.</summary>
    public const string Member = "serfHealth";

    /// <summary>Whether a member runs the check at intervals, rather than a client reporting its status.</summary>
    [JsonIgnore]
    public bool IsCalled => Interval is not null && Target is not null;
}

/// <summary>The <c>Definition</c> of a check in a catalog registration. Members store and return it for external monitors, and do not run it.</summary>
internal sealed record ExternalCheck(
    string? Http = null, Dictionary<string, string[]>? Header = null, string? Method = null, string? Body = null, string? ServerName = null,
    bool SkipVerify = false, string? Tcp = null, bool TcpUseTls = false, string? Udp = null, string? Grpc = null, bool GrpcUseTls = false,
    string? OSService = null, TimeSpan Interval = default, TimeSpan Timeout = default, TimeSpan DeregisterAfter = default);

/// <summary>The stored form of a check's latest result, with the time at which it was written.</summary>
/// <param name="IsInitial">Whether it is the status that the check was registered with, which holds until the first result.</param>
internal sealed record CheckState(string Status, string Output, DateTimeOffset At, bool IsInitial = false)
{
    /// <summary>The time of the result; null if there is none yet.</summary>
    [JsonIgnore]
    public DateTimeOffset? ResultAt => IsInitial ? null : At;
}

/// <summary>The source-generated serializer of the records. It omits properties that have their default value.</summary>
[JsonSourceGenerationOptions(
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault, RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(NodeRecord))]
[JsonSerializable(typeof(ServiceRecord))]
[JsonSerializable(typeof(CheckState))]
internal sealed partial class CatalogJson : JsonSerializerContext;
