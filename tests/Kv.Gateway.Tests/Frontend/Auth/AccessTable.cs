using static Kv.Gateway.Tests.Auth.Allowed;

namespace Kv.Gateway.Tests.Auth;

/// <summary>Classifies every route of every listener. <see cref="AccessTableTests"/> fails for a route without a row.</summary>
/// <remarks>
/// A request that reads or changes stored data names what <see cref="AccessHost"/> has planted, or the new name <c>intruder</c>. Root makes the
/// requests of a section in order, so those that delete come last.
/// </remarks>
internal static class AccessTable
{
    private const string Key = "{'key':'<a/hiddenkey>'}", Election = "{'name':'<a/hiddenkey>'}", Login = "{'name':'b','password':'b'}";
    private const string Leader = "'leader':{'name':'<a/hiddenkey>','key':'<a/hiddenkey/7>','rev':$elected,'lease':7}";
    private const string NoMember = "member not found", NoCheck = "nknown check";

    /// <summary>The flags that open a listener, each with the sections that test it.</summary>
    public static Dictionary<string, Section[]> Listeners { get; } = new()
    {
        ["listen-client-urls"] = [Section.Grpc],
        ["listen-client-http-urls"] = [Section.Json, Section.JsonBeta, Section.Pages, Section.WebUiCalls, Section.WebUiUndo],
        ["listen-metrics-urls"] = [Section.Metrics],
        ["listen-peer-urls"] = [Section.Peer, Section.Streams],
        ["listen-consul-urls"] = [Section.Consul],
        ["listen-consul-dns"] = [Section.Dns],
        ["listen-zookeeper-urls"] = [Section.ZooKeeper, Section.Words],
    };

    /// <summary>The gRPC methods, with a message in JSON. The JSON API's paths have the row of their method.</summary>
    public static AccessRow[] Methods { get; } =
    [
        new("/grpc.health.v1.Health/Check", Anyone, "{}"),
        new("/grpc.health.v1.Health/List", Anyone, "{}"),
        new("/grpc.health.v1.Health/Watch", Anyone, "{}"),
        new("/grpc.reflection.v1.ServerReflection/ServerReflectionInfo", Anyone, "{'list_services':'*'}"),
        new("/grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo", Anyone, "{'list_services':'*'}"),
        new("/etcdserverpb.KV/Range", Owner, Key, Shows: true),
        new("/etcdserverpb.KV/Range", Owner, "{'key':'<a>','range_end':'<c>','count_only':true,'serializable':true}"),
        new("/etcdserverpb.KV/RangeStream", Owner, Key, Shows: true),
        new("/etcdserverpb.KV/Txn", Owner, "{'compare':[{'key':'<a/hiddenkey>','target':'VALUE','value':'<guess>'}]}"),
        new("/etcdserverpb.KV/Txn", Owner, "{'success':[{'request_txn':{'success':[{'request_range':" + Key + "}]}}]}", Shows: true),
        new("/etcdserverpb.KV/Put", Owner, "{'key':'<a/hiddenkey>','prev_kv':true}", Shows: true),
        new("/etcdserverpb.KV/Put", Owner, "{'key':'<b/intruder>','lease':7}"),
        new("/etcdserverpb.Watch/Watch", Owner, "{'create_request':{'key':'<a/hiddenkey>','start_revision':1}}"),
        new("/etcdserverpb.Lease/LeaseGrant", Users, "{'TTL':3600}"),
        new("/etcdserverpb.Lease/LeaseKeepAlive", Owner, "{'ID':7}"),
        new("/etcdserverpb.Lease/LeaseTimeToLive", Users, "{'ID':7}"),
        new("/etcdserverpb.Lease/LeaseTimeToLive", Owner, "{'ID':7,'keys':true}", Shows: true),
        new("/etcdserverpb.Lease/LeaseLeases", Owner, "{}"),
        new("/v3lockpb.Lock/Lock", Owner, "{'name':'<a/intruder>'}"),
        new("/v3electionpb.Election/Leader", Owner, Election, Shows: true),
        new("/v3electionpb.Election/Observe", Owner, Election, Shows: true),
        new("/v3electionpb.Election/Campaign", Owner, "{'name':'<a/intruder-election>','lease':7}"),
        new("/v3electionpb.Election/Proclaim", Owner, "{" + Leader + ",'value':'<intruder>'}"),
        new("/v3electionpb.Election/Resign", Owner, "{" + Leader + "}"),
        new("/v3lockpb.Lock/Unlock", Owner, "{'key':'<a/hiddenkey/7>'}"),
        new("/etcdserverpb.Lease/LeaseRevoke", Owner, "{'ID':7}", "lease not found"),
        new("/etcdserverpb.KV/DeleteRange", Owner, Key),
        new("/etcdserverpb.KV/Compact", Users, "{'revision':1}", "has been compacted"),
        new("/etcdserverpb.Maintenance/Status", Users, "{}"),
        new("/etcdserverpb.Maintenance/Hash", Owner, "{}"),
        new("/etcdserverpb.Maintenance/HashKV", Owner, "{}"),
        new("/etcdserverpb.Maintenance/Snapshot", Owner, "{}"),
        new("/etcdserverpb.Maintenance/Defragment", Owner, "{}"),
        new("/etcdserverpb.Maintenance/MoveLeader", Owner, "{'targetID':1}", "bad leader transferee"),
        new("/etcdserverpb.Maintenance/Downgrade", Owner, "{'action':'CANCEL'}"),
        new("/etcdserverpb.Maintenance/Alarm", Users, "{}"),
        new("/etcdserverpb.Maintenance/Alarm", Owner, "{'action':'ACTIVATE','memberID':1,'alarm':'NOSPACE'}"),
        new("/etcdserverpb.Maintenance/Alarm", Owner, "{'action':'DEACTIVATE','memberID':1,'alarm':'NOSPACE'}"),
        new("/kvactorspb.Takeover/Status", Users, "{}"),
        new("/kvactorspb.Takeover/Switch", Owner, "{}", "follows no etcd"),
        new("/etcdserverpb.Cluster/MemberList", Users, "{}"),
        new("/etcdserverpb.Cluster/MemberAdd", Owner, "{'peerURLs':['$unused'],'isLearner':true}"),
        new("/etcdserverpb.Cluster/MemberUpdate", Owner, "{'ID':1,'peerURLs':['$peer']}", NoMember),
        new("/etcdserverpb.Cluster/MemberPromote", Owner, "{'ID':1}", NoMember),
        new("/etcdserverpb.Cluster/MemberRemove", Owner, "{'ID':1}", NoMember),
        new("/etcdserverpb.Auth/AuthStatus", Anyone, "{}"),
        new("/etcdserverpb.Auth/Authenticate", Anyone, Login),
        new("/etcdserverpb.Auth/UserList", Owner, "{}", Shows: true),
        new("/etcdserverpb.Auth/RoleList", Owner, "{}", Shows: true),
        new("/etcdserverpb.Auth/UserGet", Owner, "{'name':'hiddenkey'}"),
        new("/etcdserverpb.Auth/RoleGet", Owner, "{'role':'hiddenkey'}"),
        new("/etcdserverpb.Auth/UserAdd", Owner, "{'name':'intruder','password':'intruder'}"),
        new("/etcdserverpb.Auth/RoleAdd", Owner, "{'name':'intruder'}"),
        new("/etcdserverpb.Auth/UserChangePassword", Owner, "{'name':'hiddenkey','password':'intruder'}"),
        new("/etcdserverpb.Auth/UserGrantRole", Owner, "{'user':'b','role':'root'}"),
        new("/etcdserverpb.Auth/RoleGrantPermission", Owner, "{'name':'b','perm':{'key':'<a/>','range_end':'<a0>'}}"),
        new("/etcdserverpb.Auth/RoleRevokePermission", Owner, "{'role':'hiddenkey','key':'<c/>','range_end':'<c0>'}"),
        new("/etcdserverpb.Auth/UserRevokeRole", Owner, "{'name':'hiddenkey','role':'hiddenkey'}"),
        new("/etcdserverpb.Auth/RoleDelete", Owner, "{'role':'hiddenkey'}"),
        new("/etcdserverpb.Auth/UserDelete", Owner, "{'name':'hiddenkey'}"),
        new("/etcdserverpb.Auth/AuthEnable", Owner, "{}"),
        new("/etcdserverpb.Auth/AuthDisable", Owner, "{}"),
    ];

    /// <summary>The health and metrics pages: <c>METHOD TARGET BODY</c>. An empty request is a GET of the route.</summary>
    public static AccessRow[] Monitoring { get; } =
        [new("/health", Anyone), new("/metrics", Anyone), new("/livez/**", Anyone, "GET /livez"), new("/readyz/**", Anyone, "GET /readyz?verbose")];

    /// <summary>The calls of an undo, which the web UI has too.</summary>
    public static AccessRow[] Undo { get; } =
    [
        new("/v3/undo/preview", Owner, "POST /v3/undo/preview {'prefixes':['<a/>'],'to':'1'}", Shows: true),
        new("/v3/undo/apply", Owner, "POST /v3/undo/apply {'prefixes':['<a/>'],'plan':$plan}"),
    ];

    /// <summary>The other routes of the client port, in the same form.</summary>
    public static AccessRow[] Pages { get; } =
    [
        .. Monitoring,
        new("/version", Anyone),
        new("/debug/vars", Owner),
        new("/v3/**", Anyone, "POST /v3/none {}", "Not Found"),
        new("/v3beta/**", Anyone, "POST /v3beta/none {}", "Not Found"),
        new("/ui/**", Anyone, "GET /ui/"),
        new("/ui/v3/**", Users, "POST /ui/v3/none {}", "Not Found"),
        new("/ui/api/**", Anyone, "GET /ui/api/none", "unknown endpoint"),
        new("/ui/api/overview", Anyone),
        new("/ui/api/figures", Anyone),
        new("/ui/api/usage", Owner),
        new("/ui/api/tenants", Users),
        new("/ui/api/tree", Users, "GET /ui/api/tree?prefix=<a/>", Shows: true),
        new("/ui/api/key", Owner, "GET /ui/api/key?key=<a/hiddenkey>", Shows: true),
        new("/ui/api/history", Owner, "GET /ui/api/history?key=<a/hiddenkey>", Shows: true),
        new("/ui/api/search", Users, "GET /ui/api/search?text=hidden"),
        new("/ui/api/revision", Users, "GET /ui/api/revision?at=1", "no record"),
        new("/ui/api/services", Users),
        new("/ui/api/instances", Users, "GET /ui/api/instances?service=hiddenkey"),
        new("/ui/api/leases", Users),
        new("/ui/api/locks", Users),
        new("/ui/api/node", Owner, "GET /ui/api/node?path=/a/hiddenkey", Shows: true),
        new("/ui/api/children", Owner, "GET /ui/api/children?path=/a"),
        new("/ui/api/sessions", Owner),
        new("/ui/api/logout", Users, "POST /ui/api/logout"),
        new("/v3/status", Anyone, "POST /v3/status {}"),
        new("/v3/status", Owner, "POST /v3/status {'bundle':true}"),
        new("/v3/undo/login", Anyone, "POST /v3/undo/login " + Login),
        .. Undo,
        new("/v3/tenant/list", Users, "POST /v3/tenant/list {}", Shows: true),
        new("/v3/tenant/edit", Owner, "POST /v3/tenant/edit {'action':'set','name':'a','users':[]}"),
        new(
            "/v3/zookeeper-import/begin", Owner,
            "POST /v3/zookeeper-import/begin {'plan':{'id':1,'lastZxid':1,'nodes':1,'bytes':1,'largestBytes':1,'largestPath':'/'}}", "\"code\":9"),
        new("/v3/zookeeper-import/nodes", Owner, "POST /v3/zookeeper-import/nodes {'id':1,'nodes':''}", "\"code\":9"),
        new("/v3/zookeeper-import/finish", Owner, "POST /v3/zookeeper-import/finish {'id':1}", "\"code\":9"),
        new("/v3/zookeeper-import/abandon", Owner, "POST /v3/zookeeper-import/abandon {}", "\"code\":9"),
        new("/v2/keys/**", Nobody, "GET /v2/keys/hiddenkey", Shows: true),
        new("/v2/keys/**", Nobody, "GET /v2/keys/hiddenkey?wait=true&waitIndex=1", Shows: true),
        new("/v2/keys/**", Nobody, "PUT /v2/keys/intruder?value=1"),
        new("/v2/keys/**", Nobody, "DELETE /v2/keys/hiddenkey"),
        new("/v2/members/**", Nobody, "GET /v2/members"),
        new("/v2/members/**", Nobody, "POST /v2/members {'peerURLs':['$peer']}", "peerURL exists"),
        new("/v2/members/**", Nobody, "DELETE /v2/members/1", "No such member"),
        new("/v2/stats/**", Nobody, "GET /v2/stats/self"),
        new("/v2/machines", Nobody),
    ];

    /// <summary>The pages at the peer URL, in the same form.</summary>
    public static AccessRow[] Peer { get; } =
    [
        new("/version", Anyone),
        new("/health", Anyone),
        new("/raft/probing", Anyone),
        new("/kvactors/keys", Anyone),
        new("/raft", Anyone, Error: "needs an HTTP/1.1 upgrade"),
        new("/akka", Anyone, Error: "needs an HTTP/1.1 upgrade"),
        new("/members", Owner),
        new("/members/hashkv", Owner, "GET /members/hashkv {}"),
        new("/downgrade/enabled", Owner),
        new("/members/promote/", Owner, "POST /members/promote/1", "ID not found"),
        new("/kvactors/exit", Owner, "POST /kvactors/exit $unused\nintruder"),
    ];

    /// <summary>The kinds of streams at the peer URL. The caller claims to be a member. Without an Akka cluster, nobody gets that stream.</summary>
    public static AccessRow[] Streams { get; } =
    [
        new("Prompt", Owner), new("Bulk", Owner), new("ReversedPrompt", Owner), new("ReversedBulk", Owner),
        new("Akka", Anyone, Error: "does not run Akka.Remote"),
    ];

    /// <summary>Consul's routes: what follows the route in the target, and after a space the body of a PUT. Each method of a route is tried.</summary>
    public static AccessRow[] Consul { get; } =
    [
        new("/v1/status/leader", Anyone),
        new("/v1/status/peers", Users),
        new("/v1/operator/raft/configuration", Users),
        new("/v1/operator/autopilot/health", Users),
        new("/v1/agent/self", Users),
        new("/v1/agent/members", Users),
        new("/v1/agent/services", Users, Shows: true),
        new("/v1/agent/checks", Users, Shows: true),
        new("/v1/agent/service/", Owner, "hiddenkey", Shows: true, Missing: "404 unknown service"),
        new("/v1/agent/health/service/id/", Owner, "hiddenkey", Shows: true, Missing: "404 {"),
        new("/v1/agent/health/service/name/", Owner, "hiddenkey", Shows: true, Missing: "404 []"),
        new("/v1/catalog/datacenters", Users),
        new("/v1/catalog/nodes", Users),
        new("/v1/catalog/services", Users, Shows: true),
        new("/v1/catalog/service/", Users, "hiddenkey", Shows: true),
        new("/v1/catalog/node/", Users, "default", Shows: true),
        new("/v1/catalog/node-services/", Users, "default", Shows: true),
        new("/v1/health/service/", Users, "hiddenkey", Shows: true),
        new("/v1/catalog/connect/", Users, "hiddenkey"),
        new("/v1/health/connect/", Users, "hiddenkey"),
        new("/v1/health/checks/", Users, "hiddenkey", Shows: true),
        new("/v1/health/node/", Users, "default", Shows: true),
        new("/v1/health/state/", Users, "any", Shows: true),
        new("/v1/session/list", Users, Shows: true),
        new("/v1/session/node/", Users, "default", Shows: true),
        new("/v1/session/info/", Users, "$session", Shows: true),
        new("/v1/session/create", Users, " {'NodeChecks':[]}"),
        new("/v1/session/renew/", Owner, "$session"),
        new("/v1/session/destroy/", Owner, "$session"),
        new("/v1/txn", Owner, " [{'KV':{'Verb':'get','Key':'a/hiddenkey'}}]", Shows: true),
        new("/v1/txn", Owner, " [{'KV':{'Verb':'set','Key':'a/intruder'}}]"),
        new("/v1/kv/", Owner, "a/hiddenkey intruder"),
        new("/v1/agent/service/register", Owner, " {'Name':'intruder'}"),
        new("/v1/agent/check/register", Owner, " {'Name':'intruder','TTL':'1h'}"),
        new("/v1/agent/check/warn/", Owner, "hiddenkey"),
        new("/v1/agent/check/fail/", Owner, "hiddenkey"),
        new("/v1/agent/check/pass/", Owner, "hiddenkey"),
        new("/v1/agent/check/update/", Owner, "hiddenkey {'Status':'warning'}"),
        new("/v1/agent/service/maintenance/", Owner, "hiddenkey?enable=true"),
        new("/v1/agent/maintenance", Owner, "?enable=true&reason=intruder"),
        new("/v1/catalog/register", Owner, " {'Node':'intruder','Address':'127.0.0.1'}"),
        new("/v1/agent/check/deregister/", Owner, "hiddenkey", NoCheck),
        new("/v1/agent/service/deregister/", Owner, "hiddenkey", "nknown service"),
        new("/v1/catalog/deregister", Owner, " {'Node':'default','ServiceID':'hiddenkey'}"),
    ];

    /// <summary>DNS has no routes, so these are a name of each form, asked for over UDP and TCP.</summary>
    public static AccessRow[] Dns { get; } =
    [
        new("service", Nobody, "hiddenkey.service.consul"),
        new("SRV", Nobody, "_hiddenkey._tcp.service.consul"),
        new("node", Nobody, "default.node.consul"),
    ];

    /// <summary>ZooKeeper's op codes, with the body's fields: a number is an int, L a long, T and F are booleans, and the rest strings.</summary>
    public static AccessRow[] OpCodes { get; } =
    [
        new("Auth", Anyone, "0 digest any:one"),
        new("Sasl", Anyone, "0", "AuthFailed"),
        new("CloseSession", Anyone),
        new("Ping", Users),
        new("WhoAmI", Users),
        new("Sync", Users, "/a"),
        new("Error", Users, "", "Unimplemented"),
        new("Check", Users, "/a/hiddenkey -1", "Unimplemented"),
        new("Reconfig", Users, "-1 -1 -1 L", "ReconfigDisabled"),
        new("GetEphemerals", Users, "/"),
        new("CheckWatches", Users, "/a 3", "NoWatcher"),
        new("RemoveWatches", Users, "/a 3", "NoWatcher"),
        new("SetWatches", Users, "L 1 /a/hiddenkey 0 0"),
        new("SetWatches2", Users, "L 1 /a/hiddenkey 0 0 0 1 /"),
        new("AddWatch", Owner, "/a 1"),
        new("Exists", Owner, "/a/hiddenkey F"),
        new("GetData", Owner, "/a/hiddenkey F", Shows: true),
        new("GetAcl", Owner, "/a/hiddenkey"),
        new("GetChildren", Owner, "/a F", Shows: true),
        new("GetChildren2", Owner, "/a F", Shows: true),
        new("GetAllChildrenNumber", Owner, "/a"),
        new("MultiRead", Owner, "4 F -1 /a/hiddenkey F -1 T -1", Shows: true),
        new("Create", Owner, "/a/intruder1 x 1 31 world anyone 0"),
        new("Create2", Owner, "/a/intruder2 x 1 31 world anyone 0"),
        new("CreateContainer", Owner, "/a/intruder3 x 1 31 world anyone 4"),
        new("CreateTtl", Owner, "/a/intruder4 x 1 31 world anyone 5 0 3600000"),
        new("SetData", Owner, "/a/hiddenkey intruder -1"),
        new("SetAcl", Owner, "/a/hiddenkey 1 31 world anyone -1"),
        new("Multi", Owner, "5 F -1 /a/hiddenkey intruder -1 -1 T -1"),
        new("Delete", Owner, "/a/hiddenkey -1"),
    ];

    /// <summary>ZooKeeper's four-letter words. A certificate is the only credential that they can have.</summary>
    public static AccessRow[] Words { get; } =
    [
        new("ruok", Anyone), new("isro", Anyone), new("srvr", Anyone), new("stat", Anyone), new("mntr", Anyone), new("wchs", Anyone),
        new("conf", Users), new("dirs", Users), new("envi", Users),
        new("cons", Owner), new("dump", Owner), new("wchc", Owner), new("wchp", Owner), new("crst", Owner), new("srst", Owner),
    ];
}

/// <summary>The groups of routes. Each is tested on a new member.</summary>
public enum Section
{
    Grpc,
    Json,
    JsonBeta,
    WebUiCalls,
    WebUiUndo,
    Pages,
    Metrics,
    Peer,
    Streams,
    Consul,
    Dns,
    ZooKeeper,
    Words,
}
