using System.Text.Json;
using Kv.Actors.Adapters.Consul.Catalog;
using Kv.Actors.Adapters.Consul.Health;
using Kv.Gateway.Consul.Requests;

namespace Kv.Gateway.Consul.Catalog;

/// <summary>Parses and validates the checks in requests. Errors have Consul's texts. <see cref="BodyFields"/> has refused the unsupported fields.</summary>
internal static class CheckReader
{
    private const int MaxChecks = CheckLimits.MaxChecks;

    /// <summary>The minimum <c>DeregisterCriticalServiceAfter</c>.</summary>
    private static readonly TimeSpan _minRemoval = TimeSpan.FromMinutes(1);

    /// <summary>Returns the checks in the fields <c>Check</c> and <c>Checks</c>. Go's clients send an empty <c>Check</c> for none.</summary>
    public static List<JsonElement> ChecksIn(JsonElement json)
    {
        var checks = json.List("Checks").ToList();
        if (json.Find("Check") is { } single && !(single.ValueKind == JsonValueKind.Object && single.IsEmpty()))
        {
            checks.Insert(0, single);
        }

        return checks.Count <= MaxChecks ? checks : throw ConsulRefusal.TooLarge($"Request contains too many checks ({checks.Count} > {MaxChecks})");
    }

    /// <summary>Reads a check that members run, or that has a TTL.</summary>
    /// <param name="json">A check in a service, or the body of <c>/v1/agent/check/register</c>.</param>
    /// <param name="defaultId">The default id; null to use the name.</param>
    /// <param name="defaultName">The default name; null if a name is required.</param>
    /// <param name="service">The id of the check's service; empty for none.</param>
    public static CheckDefinition Read(JsonElement json, string? defaultId, string? defaultName, out string service)
    {
        json = json.WithoutUnderscores();
        var name = json.TextOrNull("Name") ?? defaultName ?? throw ConsulRefusal.BadRequest("Missing check name");
        var status = json.TextOrNull("Status");
        if (status is not (null or CheckDefinition.Passing or CheckDefinition.Warning or CheckDefinition.Critical))
        {
            throw ConsulRefusal.BadRequest(defaultName is null ? "Bad check status" : "Status for checks must 'passing', 'warning', 'critical'");
        }

        if (json.Text("Script").Length > 0 || json.List("Args").Any() || json.List("ScriptArgs").Any() || json.Text("DockerContainerID").Length > 0)
        {
            throw ConsulRefusal.Error("Scripts are disabled on this agent from remote calls; members run none. Use an HTTP, TCP, gRPC or TTL check");
        }

        var (type, target) = json.TextOrNull("HTTP") is { } http ? (CheckDefinition.HttpType, http)
            : json.TextOrNull("TCP") is { } tcp ? (CheckDefinition.TcpType, tcp)
            : json.TextOrNull("GRPC") is { } grpc ? (CheckDefinition.GrpcType, grpc)
            : (CheckDefinition.TtlType, (string?)null);
        var (interval, ttl) = (Positive(json, "Interval"), Positive(json, "TTL"));
        var (warnings, failures, output) = (Threshold(json, "FailuresBeforeWarning"), Threshold(json, "FailuresBeforeCritical"), json.Number("OutputMaxSize"));
        var wrong = interval is not null && ttl is not null ? "Interval and TTL cannot both be specified"
            : target is not null && interval is null ? "Interval must be > 0 for Script, HTTP, or TCP checks"
            : target is null && ttl is null ? "TTL must be > 0 for TTL checks"
            : warnings > failures ? "FailuresBeforeWarning can't be higher than FailuresBeforeCritical"
            : output < 0 ? "MaxOutputMaxSize must be positive"
            : null;
        if (wrong is not null)
        {
            throw ConsulRefusal.BadRequest($"Invalid check: {wrong}");
        }

        service = json.Text("ServiceID");
        var removal = Positive(json, "DeregisterCriticalServiceAfter");
        return new CheckDefinition(
            json.TextOrNull("CheckID") ?? json.TextOrNull("ID") ?? defaultId ?? name, name, type, json.TextOrNull("Notes"), status, ttl,
            Interval: interval < CheckLimits.MinInterval ? CheckLimits.MinInterval : interval,
            Timeout: Positive(json, "Timeout"),
            DeregisterAfter: removal < _minRemoval ? _minRemoval : removal,
            Target: target, Method: json.TextOrNull("Method"), Header: Headers(json), Body: json.TextOrNull("Body"),
            UseTls: json.Flag(type == CheckDefinition.TcpType ? "TCPUseTLS" : "GRPCUseTLS"), SkipVerify: json.Flag("TLSSkipVerify"),
            SuccessBeforePassing: Threshold(json, "SuccessBeforePassing"), FailuresBeforeCritical: failures, FailuresBeforeWarning: warnings,
            ServerName: json.TextOrNull("TLSServerName"), DisableRedirects: json.Flag("DisableRedirects"),
            MaxOutputBytes: output < CallResult.MaxOutputBytes ? (int)output : 0);
    }

    /// <summary>Reads the <c>Definition</c> of a check in <c>/v1/catalog/register</c>; null if it is empty.</summary>
    public static ExternalCheck? External(JsonElement check) => check.Find("Definition") is not { } json || json.IsEmpty() ? null : new ExternalCheck(
        json.TextOrNull("HTTP"), Headers(json), json.TextOrNull("Method"), json.TextOrNull("Body"), json.TextOrNull("TLSServerName"),
        json.Flag("TLSSkipVerify"), json.TextOrNull("TCP"), json.Flag("TCPUseTLS"), json.TextOrNull("UDP"), json.TextOrNull("GRPC"), json.Flag("GRPCUseTLS"),
        json.TextOrNull("OSService"), Positive(json, "Interval") ?? default, Positive(json, "Timeout") ?? default,
        Positive(json, "DeregisterCriticalServiceAfter") ?? default);

    private static Dictionary<string, string[]>? Headers(JsonElement json)
    {
        var headers = new Dictionary<string, string[]>();
        foreach (var field in json.MapOrEmpty("Header", "map[string][]string"))
        {
            headers[field.Name] = field.Value.AsTexts("Header");
        }

        return headers.Count == 0 ? null : headers;
    }

    private static TimeSpan? Positive(JsonElement json, string name) => json.Duration(name) is { } time && time > TimeSpan.Zero ? time : null;

    private static int Threshold(JsonElement json, string name) => (int)Math.Clamp(json.Number(name), 0, int.MaxValue / 2);     // the counters can pass it
}
