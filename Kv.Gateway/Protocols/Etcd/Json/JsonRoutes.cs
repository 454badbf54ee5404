using System.Collections.Frozen;
using Google.Protobuf.Reflection;
using GrpcService = Google.Protobuf.Reflection.ServiceDescriptor;

namespace Kv.Gateway.Json;

/// <summary>Maps the paths of etcd's JSON API to gRPC methods.</summary>
/// <remarks>Source: etcd's API definition, and <c>takeover.proto</c> for this service's own API. A new service gets a JSON API by adding rows here.</remarks>
internal static class JsonRoutes
{
    /// <summary>Prefix of all paths.</summary>
    public const string Root = "/v3/";

    /// <summary>Whether a path is this service's own rather than etcd's. On such paths a client's certificate identifies the user, as in a gRPC call.</summary>
    public static bool IsOwn(string? path) => path is not null && path.StartsWith(Root + "takeover/", StringComparison.Ordinal);

    private static readonly (string Service, (string Method, string[] Paths)[] Methods)[] _table =
    [
        ("etcdserverpb.KV",
        [
            ("Range", ["kv/range"]),
            ("Put", ["kv/put"]),
            ("DeleteRange", ["kv/deleterange"]),
            ("Txn", ["kv/txn"]),
            ("Compact", ["kv/compaction"]),
        ]),
        ("etcdserverpb.Watch", [("Watch", ["watch"])]),
        ("etcdserverpb.Lease",
        [
            ("LeaseGrant", ["lease/grant"]),
            ("LeaseRevoke", ["lease/revoke", "kv/lease/revoke"]),
            ("LeaseKeepAlive", ["lease/keepalive"]),
            ("LeaseTimeToLive", ["lease/timetolive", "kv/lease/timetolive"]),
            ("LeaseLeases", ["lease/leases", "kv/lease/leases"]),
        ]),
        ("etcdserverpb.Cluster",
        [
            ("MemberAdd", ["cluster/member/add"]),
            ("MemberRemove", ["cluster/member/remove"]),
            ("MemberUpdate", ["cluster/member/update"]),
            ("MemberList", ["cluster/member/list"]),
            ("MemberPromote", ["cluster/member/promote"]),
        ]),
        ("etcdserverpb.Maintenance",
        [
            ("Alarm", ["maintenance/alarm"]),
            ("Status", ["maintenance/status"]),
            ("Defragment", ["maintenance/defragment"]),
            ("Hash", ["maintenance/hash"]),
            ("HashKV", ["maintenance/hashkv"]),
            ("Snapshot", ["maintenance/snapshot"]),
            ("MoveLeader", ["maintenance/transfer-leadership"]),
            ("Downgrade", ["maintenance/downgrade"]),
        ]),
        ("etcdserverpb.Auth",
        [
            ("AuthEnable", ["auth/enable"]),
            ("AuthDisable", ["auth/disable"]),
            ("AuthStatus", ["auth/status"]),
            ("Authenticate", ["auth/authenticate"]),
            ("UserAdd", ["auth/user/add"]),
            ("UserGet", ["auth/user/get"]),
            ("UserList", ["auth/user/list"]),
            ("UserDelete", ["auth/user/delete"]),
            ("UserChangePassword", ["auth/user/changepw"]),
            ("UserGrantRole", ["auth/user/grant"]),
            ("UserRevokeRole", ["auth/user/revoke"]),
            ("RoleAdd", ["auth/role/add"]),
            ("RoleGet", ["auth/role/get"]),
            ("RoleList", ["auth/role/list"]),
            ("RoleDelete", ["auth/role/delete"]),
            ("RoleGrantPermission", ["auth/role/grant"]),
            ("RoleRevokePermission", ["auth/role/revoke"]),
        ]),
        ("kvactorspb.Takeover", [("Status", ["takeover/status"]), ("Switch", ["takeover/switch"])]),
        ("v3lockpb.Lock", [("Lock", ["lock/lock"]), ("Unlock", ["lock/unlock"])]),
        ("v3electionpb.Election",
        [
            ("Campaign", ["election/campaign"]),
            ("Proclaim", ["election/proclaim"]),
            ("Leader", ["election/leader"]),
            ("Observe", ["election/observe"]),
            ("Resign", ["election/resign"]),
        ]),
    ];

    /// <summary>Every route by its exact path.</summary>
    /// <param name="services">Descriptors of the served services; rows of other services are skipped.</param>
    public static FrozenDictionary<string, MethodDescriptor> Of(IEnumerable<GrpcService> services)
    {
        var byName = services.ToDictionary(static service => service.FullName);
        return _table.Where(row => byName.ContainsKey(row.Service))
            .SelectMany(row =>
                row.Methods.SelectMany(method => method.Paths.Select(path => (Path: Root + path, Method: byName[row.Service].FindMethodByName(method.Method)))))
            .ToFrozenDictionary(static route => route.Path, static route => route.Method, StringComparer.Ordinal);
    }
}
