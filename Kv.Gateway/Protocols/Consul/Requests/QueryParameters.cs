namespace Kv.Gateway.Consul.Requests;

/// <summary>Lists the query parameters that each route honours, and refuses another if ignoring it would mislead the client.</summary>
/// <remarks>The remaining parameters have no effect in Consul either. The response lists them: see <see cref="ConsulRequest.ReportIgnored"/>.</remarks>
internal static class QueryParameters
{
    /// <summary>Every route takes these. Clients add them from their configuration, also to requests that neither block nor read.</summary>
    private static readonly string[] _shared = ["token", "dc", "datacenter", "pretty", "stale", "max_stale", "consistent", "leader", "cached", "index", "wait"];

    /// <summary>Parameters of features that do not exist here.</summary>
    private static readonly string[] _unsupported = ["peer", "sameness-group", "sg", "connect", "ingress", "global", "limit"];

    /// <summary>Parameters that narrow a result, and those that make a write conditional.</summary>
    private static readonly string[] _selectors = ["filter", "tag", "passing", "node-meta", "segment"], _conditions = ["cas", "acquire", "release"];

    /// <summary>Parameters for which the value <c>false</c> means that they are not set.</summary>
    private static readonly string[] _switches = ["passing", "connect", "ingress", "global"];

    /// <summary>Parameters for which an empty value means that they are not set.</summary>
    private static readonly string[] _optional = ["filter", "node-meta", "tag", "peer", "sameness-group", "sg", "segment"];

    /// <summary>The parameters by route, or by method and route. There are no configuration entries, so <c>merge-central-config</c> adds nothing.</summary>
    private static readonly Dictionary<string, string[]> _routes = new(StringComparer.Ordinal)
    {
        ["GET /v1/kv/"] = ["recurse", "keys", "separator", "seperator", "raw"],
        ["PUT /v1/kv/"] = ["flags", "cas", "acquire", "release"],
        ["DELETE /v1/kv/"] = ["recurse", "cas"],
        ["/v1/agent/members"] = ["filter", "wan", "segment"],
        ["/v1/agent/services"] = ["filter"],
        ["/v1/agent/checks"] = ["filter"],
        ["/v1/agent/service/"] = ["hash"],
        ["/v1/agent/service/register"] = ["replace-existing-checks"],
        ["/v1/agent/service/maintenance/"] = ["enable", "reason"],
        ["/v1/agent/maintenance"] = ["enable", "reason"],
        ["/v1/agent/check/pass/"] = ["note"],
        ["/v1/agent/check/warn/"] = ["note"],
        ["/v1/agent/check/fail/"] = ["note"],
        ["/v1/agent/health/service/id/"] = ["format"],
        ["/v1/agent/health/service/name/"] = ["format"],
        ["/v1/catalog/nodes"] = ["filter", "node-meta", "near"],
        ["/v1/catalog/services"] = ["filter", "node-meta"],
        ["/v1/catalog/service/"] = ["filter", "node-meta", "near", "tag", "merge-central-config"],
        ["/v1/catalog/connect/"] = ["filter", "node-meta", "near", "tag", "merge-central-config"],
        ["/v1/catalog/node/"] = ["filter"],
        ["/v1/catalog/node-services/"] = ["filter", "merge-central-config"],
        ["/v1/health/service/"] = ["filter", "node-meta", "near", "tag", "merge-central-config", "passing"],
        ["/v1/health/connect/"] = ["filter", "node-meta", "near", "tag", "merge-central-config", "passing"],
        ["/v1/health/checks/"] = ["filter", "node-meta", "near"],
        ["/v1/health/node/"] = ["filter", "node-meta", "near"],
        ["/v1/health/state/"] = ["filter", "node-meta", "near"],
    };

    /// <summary>Checks the parameters of a request, and the headers that select a namespace or a partition.</summary>
    /// <exception cref="ConsulRefusal">The route does not honour a parameter.</exception>
    public static void Check(ConsulRequest request)
    {
        var headers = request.Http.Request.Headers;
        CheckDefault("header", "X-Consul-Namespace", headers["X-Consul-Namespace"].ToString(), "Namespaces");
        CheckDefault("header", "X-Consul-Partition", headers["X-Consul-Partition"].ToString(), "Partitions");
        foreach (var (name, value) in request.Parameters)
        {
            if (name is "ns" or "namespace" or "partition" or "ap")
            {
                CheckDefault("query parameter", name, value, name[0] == 'n' ? "Namespaces" : "Partitions");
            }
            else if (!_shared.Contains(name) && !IsHonoured(request, name) && !IsUnset(name, value))
            {
                if (_unsupported.Contains(name) || _selectors.Contains(name) || (_conditions.Contains(name) && !HttpMethods.IsGet(request.Method)))
                {
                    throw ConsulRefusal.BadRequest($"Invalid query parameter: \"{name}\" is not supported by {request.Method} {request.Route}");
                }

                request.ReportIgnored(name);
            }
        }
    }

    /// <summary>Refuses every namespace or partition except the default, as the free edition of Consul does.</summary>
    /// <param name="place">The kind of input, for the error text.</param>
    /// <param name="name">The name of the input.</param>
    /// <param name="feature"><c>Namespaces</c> or <c>Partitions</c>.</param>
    public static void CheckDefault(string place, string name, string value, string feature)
    {
        if (value.Length > 0 && !value.Equals("default", StringComparison.OrdinalIgnoreCase))
        {
            throw ConsulRefusal.BadRequest($"Invalid {place}: \"{name}\" - {feature} are a Consul Enterprise feature");
        }
    }

    private static bool IsUnset(string name, string value) =>
        value.Length == 0 ? _optional.Contains(name) : _switches.Contains(name) && (value == "0" || value.Equals("false", StringComparison.OrdinalIgnoreCase));

    private static bool IsHonoured(ConsulRequest request, string name) =>
        (_routes.TryGetValue(request.Route, out var names) || _routes.TryGetValue($"{request.Method} {request.Route}", out names)) && names.Contains(name);
}
