using Kv.Gateway.Consul.Requests;

namespace Kv.Gateway.Consul;

/// <summary>Explains the paths that Consul has and that are not served here. The status stays 404, by which clients detect a missing feature.</summary>
internal static class UnsupportedPaths
{
    /// <summary>Paths, each with everything under it, and what replaces them. The first match counts.</summary>
    private static readonly (string[] Paths, string Advice)[] _features =
    [
        (["/v1/snapshot"], "save a snapshot with \"etcdctl snapshot save\", or copy the keys with \"consul kv export\""),
        (["/v1/agent/metrics"], "read /metrics on the client port, which has Prometheus' format"),
        (["/v1/agent/monitor"], "read the member's log"),
        (["/v1/agent/reload"], "restart the member to change its settings"),
        (["/v1/agent/join"], "add a member with \"etcdctl member add\""),
        (["/v1/agent/leave", "/v1/agent/force-leave", "/v1/operator/raft/peer"], "remove a member with \"etcdctl member remove\""),
        (["/v1/operator/raft/transfer-leader"], "use \"etcdctl move-leader\""),
        (["/v1/operator/keyring"], "there is no gossip; --peer-cert-file encrypts the traffic between members"),
        (["/v1/operator/autopilot/configuration"], "--manage-members adds and replaces members automatically"),
        (["/v1/operator", "/v1/agent/host", "/v1/agent/version"], "use \"kvactors status\""),
        (["/v1/acl", "/v1/agent/token"], "manage users and roles with \"etcdctl user\" and \"etcdctl role\", and send USER:PASSWORD as the token"),
        (["/v1/namespace", "/v1/namespaces", "/v1/partition", "/v1/partitions"], "separate teams with \"kvactors tenant\""),
        (["/v1/event"], "write a key, and watch it with a blocking query"),
        (["/v1/query"], "query /v1/health/service with a filter"),
        (["/v1/coordinate"], "there are no network coordinates"),
        (["/v1/peering", "/v1/peerings", "/v1/exported-services", "/v1/imported-services"], "there is only one datacenter; --replica serves another site"),
        (["/v1/connect", "/v1/agent/connect", "/v1/config", "/v1/discovery-chain"], "there is no service mesh here"),
        (["/v1/catalog/gateway-services", "/v1/health/ingress"], "there are no gateways, because there is no service mesh here"),
        (["/ui", "/v1/internal"], "the web UI is at /ui/ on the client port"),
    ];

    /// <summary>Returns the response to a path without a route. As in Consul, it is empty for a path that Consul does not have either.</summary>
    public static ConsulAnswer AnswerTo(string path)
    {
        foreach (var (paths, advice) in _features)
        {
            if (Array.Exists(paths, known => IsUnder(path, known)))
            {
                return ConsulAnswer.Text(StatusCodes.Status404NotFound, $"KvActors does not serve this path of Consul's API: {advice}");
            }
        }

        return ConsulAnswer.NotFound;
    }

    private static bool IsUnder(string path, string folder) =>
        path.StartsWith(folder, StringComparison.Ordinal) && (path.Length == folder.Length || path[folder.Length] == '/');
}
